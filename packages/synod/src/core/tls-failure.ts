/**
 * For each TLS error code of OpenSSL and Node.js: what is wrong, and what to do about it. The texts follow a mention of
 * the other side of the connection, so "it" means that side.
 */
const reasons: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: 'it sent plaintext to a port that requires TLS: it must use an https:// URL',
  ERR_SSL_WRONG_VERSION_NUMBER:
    'the other side speaks plaintext where TLS is expected: check whether the URL should be http:// or https://',
  ERR_SSL_PACKET_LENGTH_TOO_LONG:
    'the other side speaks plaintext where TLS is expected: check whether the URL should be http:// or https://',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it offers no version of TLS that is allowed here',
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: 'the other side allows no version of TLS that is offered here',
  ERR_SSL_NO_SHARED_CIPHER: 'the two sides have no cipher suite in common',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it presented no certificate, but one is required',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'the other side requires a client certificate, but none was presented',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'the other side reports that the certificate has expired',
  ERR_SSL_SSL_ALERT_CERTIFICATE_EXPIRED: 'the other side reports that the certificate has expired',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'the other side does not trust the CA that issued the certificate',
  ERR_SSL_SSL_ALERT_BAD_CERTIFICATE: 'the other side does not accept the certificate',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'the other side does not accept the certificate',
  'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE': 'the other side does not accept the certificate',
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'it speaks neither HTTP/2 nor HTTP/1.1 (ALPN)',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the TLS handshake took too long',
  CERT_HAS_EXPIRED: 'its certificate has expired, or that of one of its CAs: renew it',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet: check the clocks of both machines',
  INVALID_PURPOSE: 'its certificate is not made for this side of a connection (key usage or extended key usage)',
  INVALID_CA: 'an issuer of its certificate is not a CA',
  PATH_LENGTH_EXCEEDED: 'its certificate has more intermediates than one of its CAs allows',
  UNSPECIFIED:
    'its certificate breaks a rule such as a name constraint or a minimum key size: `openssl verify -auth_level 2` shows which',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed, not issued by a trusted CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate was issued by an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT: 'its certificate was issued by an untrusted CA',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'its certificate was issued by an untrusted CA, or an intermediate is missing',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its certificate was issued by an untrusted CA, or an intermediate is missing',
  CERT_SIGNATURE_FAILURE: 'its certificate was issued by an untrusted CA that has the same name as a trusted one',
}

/**
 * Explains a TLS error, or returns undefined for any other error. The text ends with the error code, and omits
 * OpenSSL's own messages, which name threads and source files.
 */
export function tlsFailure(error: Error): string | undefined {
  const code = 'code' in error && typeof error.code === 'string' ? error.code : ''

  // For these two codes, the error's own message says more than the table does: which host, or which rule.
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `its certificate was issued for a different host: ${error.message}`
  if (code === 'UNSPECIFIED') return `its certificate is invalid: ${error.message}`

  // A side that was writing when the handshake failed gets the generic code `EPROTO`. The real one is in the message.
  return tlsReason(code === 'EPROTO' ? codeInMessage(error.message) : code)
}

/**
 * Explains why a handshake failed on the server's side. `verdict` is the socket's `authorizationError`. If the client's
 * certificate was rejected, that is an error code without a message.
 */
export function handshakeFailure(error: Error, verdict: unknown): string {
  if (typeof verdict === 'string') return tlsReason(verdict) ?? `its certificate is invalid (${verdict})`
  return tlsFailure(error) ?? error.message
}

/**
 * Derives the error code from a raw OpenSSL message. For example, "write EPROTO …:SSL routines:…:wrong version
 * number:…" gives `ERR_SSL_WRONG_VERSION_NUMBER`. Returns '' for a message of another form.
 */
function codeInMessage(message: string): string {
  const words = /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1]
  return words === undefined ? '' : `ERR_SSL_${words.toUpperCase().replaceAll(/[^A-Z0-9]/g, '_')}`
}

/** Explains a TLS error by its code. Returns undefined if the code has nothing to do with TLS. */
export function tlsReason(code: string): string | undefined {
  if (Object.hasOwn(reasons, code)) return `${reasons[code]} (${code})`
  return code.startsWith('ERR_SSL_') ? `TLS failed: ${code}` : undefined
}
