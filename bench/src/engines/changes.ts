import { isJoint, Rejected, type Failure, type MembershipChange, type Milliseconds } from 'synod/internal/core'
import { names } from './cost.ts'
import { measuredWorld, type EngineName } from './measured-world.ts'

/** A learner that has caught up replaces a voter, in one change, while clients write. */
export const changeCases = ['a follower', 'the leader'] as const
export type ChangeCase = (typeof changeCases)[number]

export interface Change {
  /** Time until the response arrived, and until the old membership was no longer needed. */
  readonly answered: Milliseconds
  readonly over: Milliseconds
  /** The longest time without an acknowledged put, from the request to one second after the change was complete. */
  readonly downtime: Milliseconds
  /** Frames sent until the change was complete, excluding the usual traffic of the clients' puts. */
  readonly frames: number
}

const timeout = 60_000
const joiningMember = 'new'
const client = { size: 256, pause: 10 }

/** Measures one membership change in the simulator. `of` is the voter that the learner replaces. */
export function measureChange(engine: EngineName, of: ChangeCase, seed: number): Change {
  const nodes = names(3)
  const world = measuredWorld(engine, { seed, nodes })
  const leader = world.begin()
  const leaving = of === 'the leader' ? leader : (nodes.find((id) => id !== leader) ?? leader)

  const change = (changes: readonly MembershipChange[], done: () => void): void =>
    world.act(leader, () =>
      world.member(leader)?.change(changes, (outcome) => {
        if ('membership' in outcome) done()
        else if (isTooEarly(outcome)) world.schedule.after(1, () => change(changes, done))
        else throw new Error(`seed ${seed}: ${outcome.message}`)
      }),
    )

  // Add the learner, and wait until it has caught up.
  world.add(joiningMember)
  world.start(joiningMember)
  let joined = false
  change([{ type: 'addLearner', id: joiningMember, contact: '' }], () => (joined = true))
  const applied = (id: string): number => world.member(id)?.applied ?? 0
  if (!world.run(timeout, () => joined && applied(joiningMember) >= applied(leader)))
    throw new Error(`seed ${seed}: the learner did not join`)

  // Start the clients, and measure the traffic that they cause without a change.
  let longest: Milliseconds = 0
  let lastAckAt: Milliseconds | undefined
  world.clients([...nodes.filter((id) => id !== leaving), joiningMember], client, () => {
    if (lastAckAt === undefined) return
    longest = Math.max(longest, world.now - lastAckAt)
    lastAckAt = world.now
  })
  world.run(1000)
  world.takeTally()
  world.run(1000)
  const usualFramesPerMs = world.takeTally().frames / 1000

  // Replace the voter.
  const began = world.now
  lastAckAt = began
  let answered: Milliseconds | undefined
  change(
    [
      { type: 'promote', id: joiningMember },
      { type: 'remove', id: leaving },
    ],
    () => (answered = world.now - began),
  )

  const isOver = (): boolean => {
    const { membership, committedMembership } = world.member(joiningMember)?.status ?? {}
    if (answered === undefined || membership === undefined || committedMembership === undefined) return false
    const { voters } = committedMembership
    return voters.includes(joiningMember) && !voters.includes(leaving) && !isJoint(membership)
  }
  if (!world.run(timeout, isOver)) throw new Error(`seed ${seed}: the membership change did not complete`)

  const over = world.now - began
  const { frames } = world.takeTally()
  world.run(1000)
  return { answered: answered ?? NaN, over, downtime: longest, frames: frames - usualFramesPerMs * over }
}

/** Whether to retry, because the leader does not know yet that the learner has caught up. */
function isTooEarly(outcome: Failure): boolean {
  return outcome instanceof Rejected && outcome.detail.code === 'not-caught-up'
}
