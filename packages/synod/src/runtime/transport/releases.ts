import type { Refusal } from '../../core/index.ts'
import { contactIn } from './contact.ts'
import type { TransportContext } from './context.ts'
import type { Greeting } from './handshake.ts'

/** The version of this package, which every greeting states. */
export const ownRelease = '0.5.0'

/** The oldest release that may run beside this one. It does not state its release yet. */
const oldestPeer = '0.5.0'

/** What the servers before `oldestPeer` publish in their metadata. The builds of 0.1.0 publish no release. */
const olderServerFeature = /^release:0\.[2-4]\./

/** Returns a refusal if the greeting shows that its sender is older than `oldestPeer`. */
export function refusalForRelease(greeting: Greeting, context: TransportContext): Refusal | undefined {
  if (greeting.release !== undefined) return undefined

  const { from, to, contact } = greeting.hello
  const message =
    `member ${from} runs a release of Synod before ${oldestPeer}, which cannot run beside member ${to}: upgrade all ` +
    `members to ${oldestPeer} first, or stop all members and start them all with the release of member ${to}`
  if (lacksFieldOfOldestPeer(greeting, context)) return { code: 'version', message }

  const features = contactIn(contact)?.features ?? []
  if (!features.some((feature) => olderServerFeature.test(feature))) return undefined

  // The metadata comes from the sender's log. It is stale if the sender has had no peers since its upgrade.
  const ifStale = `If member ${from} has only just been upgraded to ${oldestPeer}, start it with member ${to}'s release`
  return { code: 'version', message: `${message}. ${ifStale}` }
}

/**
 * Not every older release gives itself away. A greeting of 0.4.0 has the fields of 0.5.0. And a server of 0.5.0 whose
 * flags name no peer URL greets like any release since the last build of 0.1.0.
 */
function lacksFieldOfOldestPeer({ process, hello }: Greeting, { host, requiresPeerUrls }: TransportContext): boolean {
  if (process === undefined) return true

  // A standalone protocol keeps no watermarks in any release.
  const keepsWatermarks = host.lastSeen(hello.from) !== undefined
  if (keepsWatermarks && hello.lastSeen === undefined) return true

  return requiresPeerUrls === true && hello.peerUrls === undefined
}
