import type { PeerTls } from '../transport/authentication.ts'
import type { OwnCredentials } from './own-credentials.ts'

/** The transport's TLS settings for `replicate` and `runParticipant`. `names` are those of the initial members. */
export function peerTls({ options, context, onRenewed }: OwnCredentials, names: readonly string[]): PeerTls {
  return {
    options,
    context,
    onRenewed,
    firstNames: Object.fromEntries(names.map((name) => [name, name])),
    refuses: () => undefined,
  }
}
