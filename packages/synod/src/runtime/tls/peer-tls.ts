import type { PeerTls } from '../transport/tls-settings.ts'
import type { OwnCredentials } from './own-credentials.ts'

/** The transport's TLS settings for `replicate` and `runParticipant`. `names` are those of the initial members. */
export function peerTls({ options, context, onRenewed }: OwnCredentials, names: readonly string[]): PeerTls {
  return {
    options,
    context,
    onRenewed,
    // The initial members' names by their IDs. In the library, unlike the server, such a member's ID is its name.
    firstNames: Object.fromEntries(names.map((name) => [name, name])),
    // No certificate that the CA has issued is refused.
    refuses: () => undefined,
  }
}
