import type { Refusal } from '../../core/index.ts'
import type { TransportContext } from './context.ts'
import type { Greeting } from './handshake.ts'

/** The version of this package, which every greeting states. */
export const ownRelease = '0.5.0'

/** The oldest release that may run beside this one. It does not state its release yet. */
const oldestPeer = '0.5.0'

/**
 * Returns a refusal if the greeting shows that its sender is older than `oldestPeer`.
 *
 * The metadata in the greeting is no evidence. It comes from the sender's log, so a member that was just upgraded
 * still has that of its old release, and may need this connection to replace it.
 */
export function refusalForRelease(greeting: Greeting, context: TransportContext): Refusal | undefined {
  if (greeting.release !== undefined || !lacksFieldOfOldestPeer(greeting, context)) return undefined

  const { from, to } = greeting.hello
  const message =
    `member ${from} runs a release of Synod before ${oldestPeer}, which cannot run beside member ${to}: upgrade all ` +
    `members to ${oldestPeer} first, or stop all members and start them all with the release of member ${to}`
  return { code: 'version', message }
}

/**
 * Not every older release gives itself away. A greeting of 0.4.0 is like one of 0.5.0. And a server of 0.5.0 whose
 * flags name no peer URL greets like any release since the last build of 0.1.0.
 */
function lacksFieldOfOldestPeer({ process, hello }: Greeting, { host, requiresPeerUrls }: TransportContext): boolean {
  if (process === undefined) return true

  // A standalone protocol keeps no watermarks in any release.
  const keepsWatermarks = host.lastSeen(hello.from) !== undefined
  if (keepsWatermarks && hello.lastSeen === undefined) return true

  return requiresPeerUrls === true && hello.peerUrls === undefined
}
