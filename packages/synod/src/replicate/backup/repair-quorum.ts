import { faultModels } from '../../assembly/names/index.ts'
import { isError, present } from '../../core/index.ts'
import { addressIn } from '../../member/index.ts'
import { askForIntroduction, type PeerSecurity } from '../../runtime/index.ts'
import type { StoppedMember } from './stopped-member.ts'
import { nameOf } from '../base/names.ts'

// `repairFromPeers` has a stopped member get its state from the other members again. This is the check that it makes
// before it changes anything in the member's directory.

const responseTimeoutMs = 5000

/**
 * Throws unless enough other voters are running to form a quorum. A member does not vote while it is being repaired, so
 * without such a quorum its repair could never finish.
 */
export async function checkQuorum(
  node: string,
  { cluster, protocol }: StoppedMember,
  urls: Readonly<Record<string, string>>,
  tls: PeerSecurity | undefined,
): Promise<void> {
  // Ask each other member for its _introduction_: its cluster, its membership, and how much of the log it has decided.
  const others = Object.entries(urls).filter(([name]) => name !== node)
  const responses = await Promise.all(
    others.map(async ([name, url]) => {
      const address = present(addressIn(url), 'the options have valid addresses')
      const response = await askForIntroduction(address, responseTimeoutMs, tls).catch((error: Error) => error)
      return { name, response }
    }),
  )

  // An address at which another cluster responds does not count.
  const running = responses.flatMap(({ name, response }) =>
    isError(response) || response.cluster !== cluster ? [] : { name, ...response },
  )

  // The member that has decided the most entries knows the newest membership.
  const mostRecent = running.toSorted((a, b) => b.decided - a.decided)[0]
  const voters = mostRecent?.membership.voters.map((id) => nameOf(id, mostRecent.membership)) ?? []
  const runningVoters = running.filter(({ name }) => voters.includes(name))

  // If up to f voters may be Byzantine, a quorum is more than (voters + f) / 2. `witnesses` is the number of voters
  // that must include an honest one, which is f + 1. Except under PBFT, f is 0, which gives a plain majority.
  const faultyMax = faultModels[protocol].witnesses(voters.length) - 1
  if (2 * runningVoters.length > voters.length + faultyMax) return

  const failures = responses.flatMap(({ name, response }) =>
    isError(response) ? `; ${name}: ${response.message}` : [],
  )
  throw new Error(
    `a repair needs a quorum of voters besides ${node} to be running and listed in \`members\`${failures.join('')}. ` +
      'Nothing was changed. If no quorum is intact, choose one member’s state with `backupFromDirectory`',
  )
}
