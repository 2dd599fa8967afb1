import { membersOf, type NodeId, type RandomState } from '../../../core/index.ts'
import { declareCheck, pick, type Check } from '../../../simulator/index.ts'
import type { Arena } from './arena.ts'
import { contestChecks } from './check-names.ts'
import type { Contestant } from './contestant.ts'
import { electionTimeout, type ContestNode } from './contested-engine.ts'
import type { Requests } from './requests.ts'

/** The very end of some contests: one thing that a cluster must be able to do once all its members are well again. */
export class CalmPhase<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly arena: Arena<Message, Durable, State, Node>
  private readonly requests: Requests<Message, Durable, State, Node>
  private readonly stream: RandomState
  private readonly check: Check

  constructor(arena: Arena<Message, Durable, State, Node>, requests: Requests<Message, Durable, State, Node>) {
    this.arena = arena
    this.requests = requests
    this.stream = arena.stream
    this.check = declareCheck(arena.context, contestChecks.calm)
  }

  run(): void {
    const { arena, stream } = this
    // Let earlier campaigns and transfers end first.
    arena.run({ time: 2 * electionTimeout })
    const leader = arena.leader()
    if (leader === undefined) return

    const { membership, decided } = leader.status
    const members = membersOf(membership).map((id) => arena.member(id))
    const isWell = members.every(
      ({ status }) => status.leader === leader.id && !status.repairing && status.decided === decided,
    )
    const followers = members.filter(({ id }) => id !== leader.id && membership.voters.includes(id))
    if (!isWell || followers.length < 2) return

    const follower = pick(stream, followers)
    // Old messages must not keep the follower from its part.
    arena.network.release(({ to }) => to === follower.id, arena.now)
    const releasedAt = arena.now
    arena.run()
    if (!leader.isLeading || follower.status.leader !== leader.id) return

    // No timer has fired meanwhile. After a long exchange, the leader's heartbeats are overdue, which is a pause.
    if (arena.now - releasedAt > electionTimeout / 2) return

    const demand = pick(stream, ['besiege', 'serveAtOnce', 'handOver', 'remove'] as const)
    this.check.markInForce()
    const failure = this[demand](leader, follower)
    if (failure !== undefined) this.check.fail(failure)
  }

  /** Cuts some links of a follower for a while. Neither its absence nor its return may cost the leader its term. */
  private besiege(
    leader: Contestant<Message, Durable, Node>,
    { id }: Contestant<Message, Durable, Node>,
  ): string | undefined {
    const { arena, stream } = this
    const { term } = leader.status
    const [text, isCut] = pick<readonly [string, (from: NodeId, to: NodeId) => boolean]>(stream, [
      ['was cut off', (from, to) => from === id || to === id],
      ['heard nobody', (_, to) => to === id],
      ['did not hear the leader', (from, to) => from === leader.id && to === id],
    ])

    arena.network.impair(isCut, 'cut')
    arena.run({ time: 4 * electionTimeout })
    arena.network.connect(() => 'open')
    arena.run({ time: electionTimeout })

    return leader.isLeading && leader.status.term === term
      ? undefined
      : `${leader.id} lost term ${term} when ${id} ${text}`
  }

  /** A follower learns that its command is decided without waiting for any timer. */
  private serveAtOnce(
    leader: Contestant<Message, Durable, Node>,
    follower: Contestant<Message, Durable, Node>,
  ): string | undefined {
    const { arena } = this
    arena.run()

    // A leader announces a decision to a distant member without waiting for its acknowledgement. If the announcement
    // overtakes the proposal, the next heartbeat repeats it. So distant links must keep the order here.
    const { weather } = arena.network
    const [, longest] = weather.delay
    if (arena.roundTrip() > 0) arena.network.weather = { ...weather, delay: [longest, longest] }

    const command = this.requests.propose(leader, { origin: follower.id })
    if (command === undefined) return `${leader.id} rejects a command, although it is idle`

    arena.run()
    const index = arena.reports.log.indexOf(command) ?? Infinity
    return follower.status.decided >= index ? undefined : `${follower.id} learns of its command only after a timer`
  }

  private handOver(
    leader: Contestant<Message, Durable, Node>,
    follower: Contestant<Message, Durable, Node>,
  ): string | undefined {
    const { arena } = this
    arena.act(leader, () => leader.engine.transfer(follower.id))
    const hasTakenOver = arena.run({ time: 2 * electionTimeout, until: () => follower.isLeading })
    return hasTakenOver ? undefined : `${follower.id} does not take over from ${leader.id}`
  }

  /** A removed member learns of its removal, and can then stop. */
  private remove(
    leader: Contestant<Message, Durable, Node>,
    follower: Contestant<Message, Durable, Node>,
  ): string | undefined {
    const { id } = follower
    const index = this.requests.change(leader, [{ type: 'remove', id }])
    if (index === undefined) return `${leader.id} refuses to remove ${id}`

    const knowsRemoval = (): boolean => !membersOf(follower.status.committedMembership).includes(id)
    const hasLearned = this.arena.run({ time: 20 * electionTimeout, until: knowsRemoval })
    return hasLearned ? undefined : `${id} does not learn of its removal`
  }
}
