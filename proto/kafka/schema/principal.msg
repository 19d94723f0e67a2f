# The principal inside an Envelope request (KIP-590), preceded by its int16 version.

message DefaultPrincipalData 0 flexible 0+
    Type string
    Name string
    TokenAuthenticated bool
