api 58 Envelope

request 0 flexible 0+
    RequestData bytes
    RequestPrincipal bytes nullable
    ClientHostAddress bytes
    # craft's own: the struct metadata_size that the forwarding broker expects; 0: it does not say.
    ExpectedBrokers int16 0+ tag 100 ignorable
    ExpectedCause int8 0+ tag 101 ignorable

response 0 flexible 0+
    ResponseData bytes nullable default null
    ErrorCode int16
