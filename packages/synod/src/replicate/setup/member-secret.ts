import { readSwitch } from '../../core/index.ts'
import type { AddressOptions } from '../../runtime/member-addresses.ts'
import { deriveKeys, secretsIn, type PresharedKeys } from '../../runtime/tls/secrets.ts'

/** The options that say how a member's connections are secured. */
type SecurityOptions = Pick<AddressOptions, 'tls' | 'tlsFiles' | 'insecure'> & { readonly secret?: unknown }

/** Returns the members' secrets, or undefined without the option. Throws a `TypeError` that says what to change. */
export function memberSecretsIn(options: SecurityOptions): readonly string[] | undefined {
  const secrets = secretsIn(options)
  if (secrets === undefined) return undefined

  if ((options.tls ?? options.tlsFiles) !== undefined)
    throw new TypeError('`secret` replaces certificates: pass either it, or `tls` or `tlsFiles`')
  if (readSwitch('insecure', options.insecure))
    throw new TypeError('insecure: a member with `secret` always requires it from its peers: remove `insecure`')
  return secrets
}

/** The keys for connections to peers, if the member has a secret. */
export function peerKeys(options: SecurityOptions): PresharedKeys | undefined {
  const secrets = memberSecretsIn(options)
  return secrets && { keys: deriveKeys(secrets, 'member') }
}
