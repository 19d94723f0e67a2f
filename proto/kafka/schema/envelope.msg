api 58 Envelope

request 0 flexible 0+
    RequestData bytes
    RequestPrincipal bytes nullable
    ClientHostAddress bytes

response 0 flexible 0+
    ResponseData bytes nullable default null
    ErrorCode int16
