import { isJoint } from '../../../../core/index.ts'
import { chance, pick, within } from '../../../../simulator/index.ts'
import type { Arena } from '../arena.ts'
import type { Contestant } from '../contestant.ts'
import type { ContestNode } from '../contested-engine.ts'
import type { Requests } from '../requests.ts'

/**
 * An episode in which a leader counts an acknowledgement that its sender has forgotten:
 *
 * 1. The leader, which is often about to leave the cluster, proposes a command. Only one voter gets it in time.
 * 2. That voter acknowledges the command, loses it, and asks all its peers but the leader for a repair.
 * 3. The proposal reaches the other voters.
 */
export function forgetAcknowledgement<Message, Durable, State, Node extends ContestNode<State>>(
  arena: Arena<Message, Durable, State, Node>,
  requests: Requests<Message, Durable, State, Node>,
  leader: Contestant<Message, Durable, Node>,
): void {
  const { stream, network } = arena
  const followers = leader.status.membership.voters.filter((id) => id !== leader.id)
  if (followers.length === 0) return

  const victim = arena.member(pick(stream, followers))
  if (chance(stream, 0.8)) {
    requests.change(leader, [{ type: chance(stream, 0.8) ? 'remove' : 'demote', id: leader.id }])
    const events = chance(stream, 0.7) ? Infinity : within(stream, 1, 100)
    arena.run({ events, until: () => hasDecidedItsDeparture(leader) })
  }

  // The followers learn what is decided, but the leader does not hear of that, and so leads on.
  arena.context.log?.(leader.id, 'hears nobody')
  network.connect((_, to) => (to === leader.id ? 'cut' : 'open'))
  arena.fire(leader, 'heartbeat')
  arena.run()
  if (!leader.isLeading) return

  const journalEnd = victim.disk.end
  const eventsBefore = arena.events
  arena.context.log?.(leader.id, `reaches only ${victim.id} in time`)
  network.connect((from, to) => (from === leader.id && to !== victim.id ? 'holding' : 'open'))
  requests.propose(leader)
  arena.run()

  arena.context.log?.(leader.id, 'is cut off')
  network.impair((from, to) => from === leader.id || to === leader.id, 'cut')
  arena.crash(victim)
  arena.damaged(victim, victim.disk.loseSince(journalEnd))
  arena.start(victim)
  arena.run()

  arena.context.log?.('all', 'are connected')
  network.connect(() => 'open')
  // The responses to older messages would end the leadership too early.
  network.release(({ from, to, sentIn }) => from === leader.id && to !== victim.id && sentIn > eventsBefore, arena.now)
  arena.run()
}

function hasDecidedItsDeparture({ id, status }: Pick<Contestant<never, never, never>, 'id' | 'status'>): boolean {
  const { committedMembership: membership, decided, lastIndex } = status
  return !membership.voters.includes(id) && !isJoint(membership) && decided === lastIndex
}
