import { expect, test } from 'vitest'
import { bytesAt, commandWith, standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership, type Membership } from '../core/index.ts'
import {
  MachineCode,
  reply,
  type ReplicatedMachine,
  type AnyMachine,
  type MachineContext,
  type Operation,
} from '../machine/index.ts'
import { versioned } from '../machine/versioned.ts'
import { writeContact } from '../member/index.ts'
import { ByzantineFilter } from './byzantine-filter.ts'
import { featuresOf } from './upgrade/features.ts'
import { kindFeatures, versionsFeature } from './upgrade/versions.ts'

// Goal: a Byzantine member can propose only its own commands. It cannot use another member's session or name, or send
// bytes that halt the others. Method: call the machine directly, and tell it who proposed each command.
//
// A member opens a _session_, and numbers its commands in it. Each voter publishes a list of _features_, which say what
// its release and its version of the machine support.

const adder = { initial: () => 0, apply: (sum: number, add: number) => sum + add }

/** A machine behind a filter, to which a test appends entries. */
class Log {
  readonly machine: ReplicatedMachine
  membership: Membership | undefined
  readonly filter = new ByzantineFilter()
  private index = 0

  constructor(machine: AnyMachine<number, number, number> = adder) {
    this.machine = standaloneMachine(machine, { filter: this.filter })
  }

  /** Applies a member's entry. Returns false if the filter skips it. */
  decide(proposer: string, ...operations: readonly Uint8Array[]): boolean {
    let isApplied = false
    const contexts = operations.map((): MachineContext => ({
      applied: () => (isApplied = true),
      readable: () => undefined,
      failed: () => undefined,
    }))

    this.index++
    this.filter.decided(this.index, proposer, this.membership)
    this.machine.apply(this.index, framed(operations), contexts)
    return isApplied
  }
}

/** Encodes an operation for cluster level 1. */
function bytesOf(operation: Operation): Uint8Array {
  return bytesAt(1, operation)
}

/** Returns a log entry, in which each operation follows its length. */
function framed(operations: readonly Uint8Array[]): Uint8Array {
  const parts = operations.flatMap((operation) => [Buffer.from(new Uint32Array([operation.length]).buffer), operation])
  return new Uint8Array(Buffer.concat(parts))
}

/** Opens a session. `opening` numbers the member's starts. Sessions are numbered from 1, in the order of opening. */
const open = (member: string, opening = 1): Uint8Array => bytesOf({ type: 'open', member, opening })
/** A command that adds the number in `text`. */
const add = (session: number, sequence: number, text = '1'): Uint8Array =>
  bytesOf(commandWith({ session, sequence, text }))

test('pitfall G1: a Byzantine member cannot use up the sequence numbers of another member', () => {
  const log = new Log()
  expect(log.decide('a', open('a'))).toBe(true)
  expect(log.decide('b', open('b'))).toBe(true)

  // Session 1 belongs to a. An entry that uses it is skipped as a whole.
  expect(log.decide('b', add(1, 1, '100'))).toBe(false)
  expect(log.decide('b', add(2, 1), add(1, 1, '100'))).toBe(false)

  expect(log.decide('a', add(1, 1))).toBe(true)
  expect(log.decide('b', add(2, 1))).toBe(true)
  expect(log.machine.state.storage.state).toBe(2)
})

test('a Byzantine member can neither impersonate others nor close their sessions', () => {
  const log = new Log()
  log.decide('a', open('a'))

  // Member b cannot open a session for a.
  expect(log.decide('b', open('a', 2))).toBe(false)

  // It can report a digest only in its own name, and only for an earlier index.
  const digest = { index: 1, sum: 1, length: 1 }
  expect(log.decide('b', bytesOf({ type: 'digest', digest: { member: 'a', ...digest } }))).toBe(false)
  expect(log.decide('b', bytesOf({ type: 'digest', digest: { member: 'b', ...digest } }))).toBe(true)
  expect(log.decide('b', bytesOf({ type: 'digest', digest: { member: 'b', ...digest, index: 99 } }))).toBe(false)

  // It cannot record an effect as performed.
  expect(log.decide('b', bytesOf({ type: 'performed', effect: 1 }))).toBe(false)

  // It cannot evict a's session by opening many of its own, in many entries or in one. The machine keeps only 1,000
  // sessions, so 1,100 would be enough for that.
  for (let i = 0; i < 1100; i++) log.decide('b', open('b'))
  expect(log.decide('b', ...Array.from({ length: 1100 }, () => open('b', 2)))).toBe(false)
  expect(log.decide('a', add(1, 1))).toBe(true)

  // After a restart it gets a session again.
  expect(log.decide('b', open('b', 3))).toBe(true)
})

test('malformed operations halt no member', () => {
  const log = new Log()
  log.decide('a', open('a'))

  // These are empty, of an unknown type, truncated, and not JSON.
  const malformedOperations = [Uint8Array.of(), Uint8Array.of(99), add(1, 1).subarray(0, 5), add(1, 1, '{')]
  for (const bytes of malformedOperations) expect(log.decide('b', bytes)).toBe(false)

  // The first ends within an operation's length, and the second claims a length beyond its end.
  const malformedEntries = [Uint8Array.of(1), Uint8Array.of(255, 255, 255, 255, 1)]
  const unusedIndex = 9
  for (const entry of malformedEntries) {
    log.filter.decided(unusedIndex, 'b')
    log.machine.apply(unusedIndex, entry, undefined)
  }

  expect(log.machine.state.storage.state).toBe(0)
})

test('a command with effects fails on every member, since none can prove that it has performed them', () => {
  const filter = new ByzantineFilter()
  const machine = standaloneMachine(
    {
      initial: () => 0,
      apply: (sent: number, mails: number) =>
        reply(
          sent + mails,
          sent,
          Array.from({ length: mails }, () => 'mail'),
        ),
    },
    { filter },
  )
  const outcomes: unknown[] = []
  const context = { applied: (outcome: unknown) => outcomes.push(outcome), readable: () => 0, failed: () => 0 }

  // The first command requests one effect, and the second none.
  for (const [i, operation] of [open('a'), add(1, 1, '1'), add(1, 2, '0')].entries()) {
    filter.decided(i + 1, 'a')
    machine.apply(i + 1, framed([operation]), [context])
  }

  expect(outcomes).toMatchObject([undefined, { type: 'thrown', name: 'TypeError' }, { type: 'answer', answer: 0 }])
  expect(machine.state.effects.size).toBe(0)
})

/** Returns the voters a, b, c and d, which advertise these versions of the machine, in this order. */
function supporting(...versions: readonly (readonly number[])[]): Membership {
  const contacts = versions.map((advertised, i) => {
    const features = [
      versionsFeature(advertised),
      ...kindFeatures(new Map(advertised.map((version) => [version, 'plain']))),
    ]
    return ['abcd'[i], writeContact({ disk: '5f', features })]
  })
  return simpleMembership(['a', 'b', 'c', 'd'], Object.fromEntries(contacts))
}

/** Switches the cluster to a version of the machine. `kind` says how that version stores its state. */
const upgrade = (version: number, kind = 'plain'): Uint8Array => bytesOf({ type: 'upgrade', version, time: 0, kind })

test('a Byzantine member cannot switch the version, or send a time, before all voters support it', () => {
  const log = new Log(versioned({ ...adder, version: 1, previous: adder }))
  log.membership = supporting([0, 1], [0, 1, 9], [0, 1], [0])
  log.decide('b', open('b'), add(1, 1))
  // A command that carries a time is accepted only after the switch.
  const timed = bytesOf(commandWith({ sequence: 2, text: '1', time: 5 }))

  // Member d lacks version 1, and only b has version 9.
  expect(log.decide('b', upgrade(1))).toBe(false)
  expect(log.decide('b', upgrade(9))).toBe(false)
  expect(log.decide('b', timed)).toBe(false)

  // Now all have version 1, but only of the plain kind.
  log.membership = supporting([0, 1], [0, 1, 9], [0, 1], [0, 1])
  expect(log.decide('b', upgrade(1, 'sqlite'))).toBe(false)
  expect(log.decide('b', upgrade(9))).toBe(false)
  expect(log.decide('b', upgrade(1))).toBe(true)
  expect(log.decide('b', timed)).toBe(true)

  expect(log.machine.state.version).toBe(1)
  expect(log.machine.state.storage.state).toBe(2)
})

test('a Byzantine member cannot halt a new cluster with a command before its first version', () => {
  // A new cluster's state has version 0, but this member's code has only version 1, so a command would halt it. Only b
  // claims to run version 0, and b may be lying.
  const log = new Log(versioned({ ...adder, version: 1 }))
  log.membership = supporting([1], [0], [1], [1])

  log.decide('b', open('b'))
  expect(log.decide('b', add(1, 1))).toBe(false)

  // If correct voters run version 0, the commands are real, and this member must not skip them.
  log.membership = supporting([1], [0], [0], [0])
  expect(() => log.decide('b', add(1, 1))).toThrow('supports only version 1')
})

test('a Byzantine member cannot split two releases with a strict command', () => {
  const log = new Log({ initial: () => 0, apply: (_: number, next: number) => next })
  const withFeatures = (...features: string[]): Membership =>
    simpleMembership(['a', 'b', 'c', 'd'], { d: writeContact({ disk: '5f', features }) })
  log.membership = withFeatures()
  log.decide('b', open('b'))

  // Later releases mark a command by the first character of its text:
  //
  // - "~" marks a _rich_ command, which may have values beyond JSON.
  // - A space marks a _strict_ command, which is rejected if it leaves a state such as -0.
  //
  // While d runs an earlier release, all members act as d does. They skip "~5", which is not JSON, and accept " -0".
  expect(log.decide('b', add(1, 1, '~5'))).toBe(false)
  log.decide('b', add(1, 2, '7'), add(1, 3, ' -0'))
  expect(log.machine.state.storage.state).toBe(-0)

  // Once d knows strict commands, the rich command is applied, and the strict one is rejected.
  log.membership = withFeatures('strict')
  log.decide('b', add(1, 4, '~5'), add(1, 5, ' -0'))
  expect(log.machine.state.storage.state).toBe(5)
})

// The cluster's _level_ says which of Synod's formats and rules are in force. Raising it finalizes an upgrade of Synod,
// and needs the support of all voters and the consent of most. Below are the features of four kinds of voter:
//
// - `upgraded` supports level 2, and consents to it.
// - `holding` supports it too, but its operator withholds consent.
// - `atLevel0` and `atLevel1` run earlier releases, which support only that level.
const offer = { versions: [0], consentedLevel: 2, runtime: 'Node.js', keyRetention: 1 }
const upgraded = featuresOf(new MachineCode(adder), offer)
const holding = featuresOf(new MachineCode(adder), { ...offer, consentedLevel: 0 })
const atLevel0 = ['strict', versionsFeature([0])]
const atLevel1 = upgraded.filter((feature) => !feature.includes('level'))

/** Returns the level after a member has proposed a raise among voters with these features. */
function levelAfterRaise(level: number, ...voters: string[][]): number {
  const log = new Log()
  const contacts = Object.fromEntries(voters.map((features, i) => [`m${i}`, writeContact({ disk: 'd', features })]))
  log.membership = simpleMembership(Object.keys(contacts), contacts)

  log.decide('m0', bytesOf({ type: 'raise', level }))
  return log.machine.state.level
}

// The raise is prevented by two holding voters of four, or by a single voter that has left for an earlier release.
test.each([1, 2])('a Byzantine member cannot finalize level %i while it is held, or a voter has left', (level) => {
  expect(levelAfterRaise(level, upgraded, upgraded, holding, holding)).toBe(0)
  expect(levelAfterRaise(level, upgraded, upgraded, upgraded, atLevel0)).toBe(0)
  expect(levelAfterRaise(level, upgraded, upgraded, upgraded, holding)).toBe(level)
})

test('a Byzantine member cannot raise the level beyond what a voter supports', () => {
  expect(levelAfterRaise(1, upgraded, upgraded, upgraded, atLevel1)).toBe(1)
  expect(levelAfterRaise(2, upgraded, upgraded, upgraded, atLevel1)).toBe(0)
})

test('a Byzantine member cannot halt the others with a level that none of them knows', () => {
  const log = new Log()
  const features = (published: string[]): string => writeContact({ disk: 'd', features: published })
  const contacts = { a: features(upgraded), b: features(upgraded), c: features(upgraded) }
  log.membership = simpleMembership(['a', 'b', 'c', 'd'], { ...contacts, d: features(['level:99', ...upgraded]) })

  // The cluster first reaches level 2, so the next operation is encoded for that level.
  log.decide('d', bytesOf({ type: 'raise', level: 2 }))

  expect(log.decide('d', bytesAt(2, { type: 'raise', level: 99 }))).toBe(false)
})

// A command may have an idempotency key, or the ID of an external client. Both need level 1.
test('keys and clients are refused before the upgrade is finalized, and if they are malformed', () => {
  const log = new Log()
  let sequence = 0
  const accepts = (fields: object): boolean => {
    sequence++
    return log.decide('a', bytesOf(commandWith({ sequence, text: '1', ...fields })))
  }
  const acceptsKey = (name: string): boolean => accepts({ key: { name, fingerprint: 0, time: 0, retention: 1 } })
  const acceptsClient = (id: string): boolean => accepts({ client: { id, sequence: 1, lowest: 1, since: 0 } })
  log.decide('a', open('a'))

  expect(acceptsKey('x')).toBe(false)
  expect(acceptsClient('x')).toBe(false)

  log.machine.state.perform({ type: 'raise', level: 1 }, { index: 0, done: 0, inputs: undefined })
  expect(acceptsKey('x')).toBe(true)
  expect(acceptsClient('x')).toBe(true)

  const malformedName = '\t'.repeat(300)
  expect(acceptsKey(malformedName)).toBe(false)
  expect(acceptsClient(malformedName)).toBe(false)

  // Timers stay forbidden at any level.
  expect(log.decide('a', bytesOf({ type: 'fire', time: 1, isAmongDialects: false }))).toBe(false)
})
