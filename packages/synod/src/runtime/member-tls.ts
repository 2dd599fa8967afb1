// The two ways to give a process its certificates: as contents in the option `tls`, or as paths in `tlsFiles`.

/**
 * A member's certificate, private key and CA certificate for mTLS, in PEM format. `synod certificates create` generates
 * them. All members must use the same CA.
 */
export interface MemberTls {
  readonly cert: string
  readonly key: string
  readonly ca: string
}

/**
 * The paths of a certificate, its private key and the CA certificate, in PEM format. The files are reloaded when they
 * change, so a renewal needs no restart. If the new ones cannot be used, the old ones stay in effect.
 */
export interface TlsFiles {
  readonly certFile: string
  readonly keyFile: string
  readonly caFile: string
}

interface CertificateOptions {
  readonly tls?: MemberTls | undefined
  readonly tlsFiles?: TlsFiles | undefined
}

/**
 * Returns `tls` or `tlsFiles`, whichever is set, or undefined for plaintext. Throws a `TypeError` if both are set, or
 * if one has the fields of the other.
 */
export function certificatesIn({ tls, tlsFiles }: CertificateOptions): MemberTls | TlsFiles | undefined {
  if (tls !== undefined && tlsFiles !== undefined) throw new TypeError('pass either `tls` or `tlsFiles`, but not both')
  if (tls !== undefined && namesFiles(tls))
    throw new TypeError('tls takes the contents of files: pass paths as `tlsFiles`')
  if (tlsFiles !== undefined && !namesFiles(tlsFiles))
    throw new TypeError('tlsFiles must have the paths certFile, keyFile and caFile')

  return tls ?? tlsFiles
}

/**
 * Whether `tls` has the paths of files (`TlsFiles`) instead of their contents (`MemberTls`). An object with `cert`
 * always counts as contents, even if it also has a field such as `certFile`: programs that were written before
 * `tlsFiles` existed may pass such an object.
 */
export function namesFiles(tls: MemberTls | TlsFiles): tls is TlsFiles {
  // A JavaScript caller may pass any value, and `in` throws unless it is an object.
  const fields = Object(tls) as object
  return !('cert' in fields) && ['certFile', 'keyFile', 'caFile'].some((name) => name in fields)
}
