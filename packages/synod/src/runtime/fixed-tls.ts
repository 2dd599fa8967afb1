import type { SecureContext, SecureContextOptions } from 'node:tls'
import { isError } from '../core/index.ts'
import { secureContextOf } from '../platform/index.ts'
import type { MemberTls } from './member-addresses.ts'
import type { PeerTls } from './transport/authentication.ts'

/** Certificates that do not change while the member runs. `names`: those of the first members. */
export function fixedTls(material: MemberTls, names: readonly string[]): PeerTls {
  const options = { ...material, minVersion: 'TLSv1.3' } as const
  const context = contextOf(options)
  return {
    options: () => options,
    context: () => context,
    onRenewed: () => () => undefined,
    firstNames: Object.fromEntries(names.map((name) => [name, name])),
    refuses: () => undefined,
  }
}

function contextOf(options: SecureContextOptions): SecureContext {
  try {
    return secureContextOf(options)
  } catch (error) {
    const reason = isError(error) ? error.message : String(error)
    throw new TypeError(`tls: cert, key and ca must be valid and in PEM format: ${reason}`, {
      cause: error,
    })
  }
}
