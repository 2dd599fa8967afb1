import { describe, expect, test } from 'vitest'
import { multiPaxosParts } from '../../../test/fixtures/multi-paxos/multi-paxos-parts.ts'
import type { NodeId } from '../../core/index.ts'
import { electionTimeout, EngineWorld } from '../../../test/engine-suite/engine-world.ts'
import type { MultiPaxosNode } from './invariants.ts'
import type { Durable, Message } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

// Goal: a member that has lost records does not rely on peers that know too little about a membership change.
//
// Method: scripted runs of real engines. Messages take 1 ms, unless `world.slow` holds them back for good. A command is
// named after its origin and its sequence number, as in "a1".

type World = EngineWorld<MultiPaxosState, Message, Durable, MultiPaxosNode>

const forever = 1e9

function startedWith(leader: NodeId, members: readonly NodeId[], alpha: number): World {
  const parts = multiPaxosParts({ alpha, electionTimeoutMin: electionTimeout, heartbeatInterval: 20 })
  const world = new EngineWorld(parts, { members })
  world.startAll()
  world.fire(leader, 'election')
  world.run(50)
  return world
}

/** Restarts a member, which can read only this many of its records. */
function restartWithRecords(world: World, id: NodeId, readable: number): void {
  world.crash(id)
  const { journal, unreadable } = world.member(id)
  for (let position = readable; position < journal.length; position++) unreadable.add(position)
  world.start(id)
}

/** Ends all network faults, and returns the commands that the member has once it is repaired. */
function commandsAfterRepair(world: World, id: NodeId): readonly string[] {
  world.heal()
  world.slow = () => 0
  world.run(10 * electionTimeout)

  expect(world.engine(id).status.repairing).toBe(false)
  return world.member(id).machine.commands
}

describe('the voters a, b and c have grown by p and q, but only a has decided that', () => {
  /** Returns the cluster after that change, and the lengths of a's and b's journals before it. */
  function grown(): { world: World; recordsOfA: number; recordsOfB: number } {
    const world = startedWith('a', ['a', 'b', 'c'], 4)
    const recordsOfA = world.member('a').journal.length
    const recordsOfB = world.member('b').journal.length

    // b misses one value, and cannot fetch it. It accepts the later ones, but decides none. c gets none of them.
    world.slow = ({ from, message }) => (from === 'b' && message.type === 'learn' ? forever : 0)
    world.partition(['a', 'c'])
    world.propose('a', 1)
    world.run(10)

    for (const id of ['p', 'q']) world.add(id)
    world.startAll()
    world.partition(['a', 'b', 'p', 'q'])
    world.change('a', { type: 'addLearner', id: 'p', contact: '' }, { type: 'addLearner', id: 'q', contact: '' })
    world.run(100)
    world.change('a', { type: 'promote', id: 'p' }, { type: 'promote', id: 'q' })
    world.run(100)

    expect(world.engine('a').status.membership).toMatchObject({ voters: ['a', 'b', 'c', 'p', 'q'], outgoing: [] })
    expect(world.engine('b').status.membership.voters).toEqual(['a', 'b', 'c'])
    return { world, recordsOfA, recordsOfB }
  }

  /** Lets a, p and q elect p and choose the command p1. Then a loses records, and reaches only b and c. */
  function damageAfterWrite(world: World, recordsOfA: number): void {
    world.partition(['a', 'p', 'q'])
    world.engine('a').transfer('p')
    world.run(30)
    world.propose('p', 1)
    world.run(10)
    expect(world.member('p').machine.commands).toContain('p1')

    world.partition(['a', 'b', 'c'], ['p', 'q'])
    restartWithRecords(world, 'a', recordsOfA)
    world.run(5 * electionTimeout)
  }

  test('a is not repaired by the peers that have not decided the change', () => {
    const { world, recordsOfA } = grown()

    damageAfterWrite(world, recordsOfA)

    expect(world.engine('a').status.repairing).toBe(true)
    expect(commandsAfterRepair(world, 'a')).toContain('p1')
  })

  test('a is not repaired by a peer that has lost the change, and has not recovered it yet', () => {
    const { world, recordsOfA, recordsOfB } = grown()
    world.partition(['a', 'b', 'c', 'p', 'q'])
    world.slow = ({ from, to, message }) => {
      const updatesOldVoter = message.type === 'learn' || (message.type === 'accept' && to === 'c')
      return updatesOldVoter && from !== 'p' && from !== 'q' ? forever : 0
    }
    restartWithRecords(world, 'b', recordsOfB)
    world.run(2 * electionTimeout)
    expect(world.engine('b').status.repairing).toBe(true)

    damageAfterWrite(world, recordsOfA)

    expect(world.engine('a').status.repairing).toBe(true)
    expect(commandsAfterRepair(world, 'a')).toContain('p1')
  })
})

describe('a leader that has removed itself, and that its peers no longer know', () => {
  test('does not choose a value with an acceptance that a repaired member has forgotten', () => {
    const alpha = 4
    const world = startedWith('d', ['a', 'b', 'c', 'd'], alpha)
    const { state } = world.engine('d')
    const lastNoOp = state.nextSlot + 2 * alpha
    world.change('d', { type: 'remove', id: 'd' })

    // d does not hear that the others have decided its last no-op, so it leads on.
    world.slow = ({ message }) => (message.type === 'accepted' && message.decided >= lastNoOp ? forever : 0)
    world.until(() => world.engine('a').status.decided === lastNoOp)
    world.run(5)

    // Only a accepts the next command. Its response is delayed, and so is the proposal to b.
    const recordsOfA = world.member('a').journal.length
    world.slow = ({ from, to }) => (from !== to && to !== 'a' ? forever : 0)
    expect(world.propose('d', 1)).toBe(true)
    world.run(5)
    const carriesCommand = (message: Message): boolean =>
      (message.type === 'accept' && message.proposals.length > 0) ||
      (message.type === 'accepted' && message.slots.length > 0)
    const delayed = world.packets.filter(({ to, message }) => to !== 'c' && carriesCommand(message))

    world.slow = () => 0
    world.partition(['a', 'b', 'c'])
    restartWithRecords(world, 'a', recordsOfA)
    world.run(10)

    // The delayed messages arrive, and b's acceptance completes the quorum.
    world.partition(['b', 'd'], ['a', 'c'])
    for (const { from, to, message } of delayed) world.engine(to).receive(message, from)
    world.run(10)
    expect(world.member('d').machine.commands).toEqual(['d1'])

    // Neither a nor c has the command, so the two must not elect a leader.
    world.run(5 * electionTimeout)

    expect(world.leader()).toBeUndefined()
    expect(commandsAfterRepair(world, 'a')).toEqual(['d1'])
  })
})

describe('new voters that have learned of their promotion from a snapshot', () => {
  /** Lets a member win an election with c alone. No timer fires, so a deposed leader does not notice. */
  function electWithC(world: World, id: NodeId): void {
    world.partition([id, 'c'])
    world.engine(id).resign?.()
    world.fire('c', 'lease')

    // The first canvass may only show that its round is taken.
    const firesTimers = false
    for (let attempt = 0; attempt < 2 && !world.engine(id).status.leading; attempt++) {
      world.fire(id, 'election')
      world.until(() => world.engine(id).status.leading, electionTimeout, firesTimers)
    }
    expect(world.engine(id).status.leading).toBe(true)
  }

  test('do not repair a member that has forgotten the round in which it was chosen', () => {
    const world = startedWith('b', ['a', 'b', 'c'], 1)
    for (const id of ['p', 'q']) world.add(id)
    world.startAll()
    world.change('b', { type: 'addLearner', id: 'p', contact: '' }, { type: 'addLearner', id: 'q', contact: '' })
    world.run(100)
    const recordsOfC = world.member('c').journal.length

    // In round 1, b proposes to replace a and itself. In round 2, a proposes a no-op for the same slot.
    world.partition()
    const removals = ['a', 'b'].map((id) => ({ type: 'remove', id }) as const)
    world.change('b', ...removals, { type: 'promote', id: 'p' }, { type: 'promote', id: 'q' })
    world.deliver()
    electWithC(world, 'a')
    const delayed = world.packets.filter(({ to }) => to === 'c')
    world.partition()
    world.deliver()

    // In round 3, b and c choose the change. p and q get it in a snapshot, and never hear of that round.
    electWithC(world, 'b')
    world.deliver()
    world.compact('b')
    world.engine('b').resign?.()
    world.partition(['b', 'p', 'q'])
    for (const id of ['p', 'q', 'b']) world.fire(id, 'election')
    world.deliver()
    expect(world.engine('p').status).toMatchObject({ term: 1, membership: { voters: ['c', 'p', 'q'] } })

    world.partition(['c', 'p', 'q'])
    restartWithRecords(world, 'c', recordsOfC)
    world.deliver()
    world.partition(['a', 'c'])
    for (const { from, message } of delayed) world.engine('c').receive(message, from)
    world.deliver()

    expect(world.engine('a').status.decided).toBeLessThan(world.engine('b').status.decided)
    expect(world.engine('c').status.repairing).toBe(true)
  })
})
