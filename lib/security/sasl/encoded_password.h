/* Passwords as Apache Kafka on ZooKeeper encrypts them with password.encoder.secret (KIP-226):
 *
 *     keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,keyLength:128,
 *     salt:…,iterations:4096,encryptedPassword:…,passwordLength:9,initializationVector:…
 *
 * in any order, on one line; AES/GCM/NoPadding has authenticationTagLength, too. */
#ifndef SECURITY_SASL_ENCODED_PASSWORD_H
#define SECURITY_SASL_ENCODED_PASSWORD_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the password to `out`. Errors: ERR_UNSUPPORTED (another cipher), ERR_CORRUPT (not of this
 * form, or of another secret), with a sentence in `why` that has nothing of the password. */
enum err encoded_password_decrypt(struct slice text, struct slice secret, struct buf *out,
                                  struct buf *why) MUST_USE;

#endif
