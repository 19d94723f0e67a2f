#!/usr/bin/env bash
# Makes the certificates and stores of the comparison in the current directory, with the commands
# that sites use. NAME.crt is a certificate, and NAME.pem its key and chain. tls.py has the cases.
set -euo pipefail
password=changeit
local_host=subjectAltName=DNS:localhost
is_ca=basicConstraints=critical,CA:TRUE

# ---- openssl ----

new_key() {
    openssl genpkey -quiet -algorithm "${2:-RSA}" ${3:+-pkeyopt "$3"} -out "$1.key"
}

# certify NAME SUBJECT ISSUER [EXTENSIONS [OPTION…]]. Without extensions it has no key identifiers.
# Certificates share one key, unless NAME.key exists.
certify() {
    local signer=(-CA "$3.crt" -CAkey "$3.key") extensions=${4:-}
    [ -e "$1.key" ] || cp shared.key "$1.key"
    [ "$1" != "$3" ] || signer=(-key "$1.key")
    [ -n "$extensions" ] || extensions="subjectKeyIdentifier=none authorityKeyIdentifier=none"
    openssl req -new -utf8 -key "$1.key" -subj "$2" |
        openssl x509 -req -days 3650 "${signer[@]}" -extfile <(tr ' ' '\n' <<< "$extensions") \
            "${@:5}" -out "$1.crt"
    cat "$1.key" "$1.crt" > "$1.pem"
    [[ $3 != *intermediate ]] || cat "$3.crt" >> "$1.pem"
}

# Makes a CA with the arguments of certify, and its client of-NAME.
authority() {
    new_key "$1"
    certify "$@"
    certify "of-$1" /CN=alice "$1"
}

# pkcs12 NAME FILE [OPTION…]
pkcs12() {
    openssl pkcs12 -export -in "$1.pem" -name "$1" -passout pass:$password -out "$2" "${@:3}"
}

new_key shared
for name in ca twin-ca untrusted-twin-ca; do
    authority $name /CN=ca $name $is_ca
done
authority other-ca /CN=other other-ca $is_ca
authority expired-ca /CN=expired expired-ca $is_ca -days -1
authority sha1-ca /CN=sha1 sha1-ca $is_ca -sha1
authority no-signing-ca /CN=no-signing no-signing-ca "$is_ca keyUsage=digitalSignature"
authority server-ca /CN=server server-ca "$is_ca extendedKeyUsage=serverAuth"
authority intermediate /CN=intermediate ca $is_ca
authority server-intermediate /CN=servers ca "$is_ca extendedKeyUsage=serverAuth"
authority trusted-intermediate /CN=trusted other-ca $is_ca
authority leaf-intermediate /CN=leaf ca basicConstraints=CA:FALSE
new_key renewed-ca
certify renewed-ca /CN=renewed renewed-ca $is_ca -days -1
mv renewed-ca.crt before-renewal.crt
certify renewed-ca /CN=renewed renewed-ca $is_ca
certify of-renewed-ca /CN=alice renewed-ca
cat before-renewal.crt >> of-renewed-ca.pem

new_key rsa-1024 RSA rsa_keygen_bits:1024
new_key ec EC ec_paramgen_curve:P-384
new_key ed25519 ED25519
new_key rsa-pss RSA-PSS
for name in node alice rsa-1024 ec ed25519 rsa-pss; do
    certify $name /CN=$name ca $local_host
done
certify sha1 /CN=alice ca $local_host -sha1
certify expired /CN=alice ca "" -days -1
certify subject-of-ca /CN=ca ca
certify server-only /CN=alice ca extendedKeyUsage=serverAuth
certify any-usage /CN=alice ca extendedKeyUsage=anyExtendedKeyUsage
certify pinned /CN=pinned pinned
certify pinned-expired /CN=pinned-expired pinned-expired "" -days -1
certify pinned-issued /CN=pinned-issued other-ca
certify pinned-server-only /CN=pinned-server pinned-server-only extendedKeyUsage=serverAuth
certify long-subject \
    "/DC=test/C=DE/ST=B/L=München/street=A 1/O=A, B \\+ C/OU=a=b/OU=#1/CN=alice+UID=7" ca
certify rare-attributes /serialNumber=7/title=Dr/SN=A/postalCode=1/CN=a/emailAddress=a@corp.test ca
certify no-subject / ca subjectAltName=critical,URI:spiffe://corp.test/alice

certify names /CN=node ca "subjectAltName=DNS:d.kafka.test,DNS:*.kafka-headless,\
DNS:kafka-*.corp.test,DNS:*.wild.test,IP:127.0.0.1"
certify common-name /CN=d.kafka.test ca
certify common-name-wildcard "/CN=*.wild.test" ca

cat ca.crt twin-ca.crt > twins.crt
for name in node alice ec ed25519 rsa-pss of-other-ca; do
    pkcs12 $name $name.p12
done
pkcs12 node legacy.p12 -legacy
pkcs12 node no-mac.p12 -nomac
openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in node.key -passout pass:$password |
    cat - node.crt > encrypted.pem

# ---- keytool ----

# in_store FILE OPTION…
in_store() {
    local type=${1##*.}
    keytool -noprompt -keystore "$1" -storetype "${type/p12/pkcs12}" -storepass $password "${@:2}"
}

# import_keys FILE NAME…
import_keys() {
    for name in "${@:2}"; do
        in_store "$1" -importkeystore -srckeystore "$name.p12" -srcstorepass $password
    done
}

# The steps of Kafka's manual. The CA becomes a trusted entry of the keystore.
in_store manual.p12 -genkeypair -alias own -keyalg RSA -dname CN=localhost
in_store manual.p12 -certreq -alias own |
    openssl x509 -req -days 3650 -CA ca.crt -CAkey ca.key -out manual.crt
in_store manual.p12 -importcert -alias ca -file ca.crt
in_store manual.p12 -importcert -alias own -file manual.crt

for file in ca.jks ca.p12 ca.jceks; do
    in_store $file -importcert -alias ca -file ca.crt
done
import_keys node.jks node
import_keys node.jceks node
import_keys alice.jks alice
import_keys two-algorithms.jks node ec
import_keys two-algorithms.p12 node ec
import_keys two-names.jks alice node
import_keys two-names.p12 node alice
import_keys two-issuers.p12 of-other-ca alice
cp node.jks key-password.jks
in_store key-password.jks -keypasswd -alias node -new of-the-key

# Without "-ext bc", keytool does not mark a CA as one.
in_store keytool-ca.p12 -genkeypair -alias own -keyalg RSA -dname CN=keytool -validity 3650
in_store keytool-ca.p12 -exportcert -alias own -rfc -file keytool-ca.crt
openssl req -new -key shared.key -subj /CN=alice |
    in_store keytool-ca.p12 -gencert -alias own -rfc -validity 3650 |
    cat shared.key - > of-keytool-ca.pem

cat ca.crt {expired,sha1,no-signing,server,renewed,keytool}-ca.crt trusted-intermediate.crt \
    pinned*.crt > trusted.crt
