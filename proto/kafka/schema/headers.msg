# What stands before every request and response.

message RequestHeader 0-2 flexible 2+
    RequestApiKey int16
    RequestApiVersion int16
    CorrelationId int32
    ClientId string 1+ nullable ignorable inflexible

message ResponseHeader 0-1 flexible 1+
    CorrelationId int32
