import { expect, test } from 'vitest'
import {
  fromClient,
  machineWithLimits,
  TextMachine,
  withKey,
  type Command,
} from '../../../test/fixtures/replicate/text-machine.ts'
import { crc32, Malformed } from '../../core/index.ts'
import type { CommandOperation } from '../log/operations.ts'
import type { ReplicatedMachine } from '../replicated-machine.ts'
import { SystemState } from './system-state.ts'

// Beside the user's data, the replicated state has a _system state_: idempotency keys, the outcomes of clients' calls,
// timers and events. It is stored in short texts called _pages_. These tests prove that it is part of the checksum that
// members compare (the _digest_), and that it survives being saved and loaded.
//
// A `TextMachine` is a state machine without a cluster, whose user data is one text. Its commands can `add` to the
// text, `emit` an event, or `schedule` a timer. `sum` is its digest, and `fire(time)` runs a timer that is due.

test('the digest covers keys, clients, timers and events', () => {
  // None of these commands changes the user's data.
  const variants: { command: Command; fields?: Partial<CommandOperation> }[] = [
    { command: {} },
    { command: {}, fields: withKey('k') },
    { command: {}, fields: fromClient('c') },
    { command: { emit: 'e' } },
    { command: { emit: 'f' } },
    { command: { schedule: { name: 't', at: 1, command: {} } } },
    { command: { schedule: { name: 't', at: 2, command: {} } } },
    { command: { schedule: { name: 't', at: 1, command: { add: '' } } } },
  ]

  const sums = variants.map(({ command, fields }) => {
    const tester = new TextMachine()
    tester.run(command, fields)
    return tester.sum
  })

  expect(new Set(sums).size).toBe(variants.length)
})

/** Plays a storage with its own files, which saves each changed page of a machine's system state as a record. */
class RecordStorage {
  /** The text is undefined if the page was deleted. */
  private readonly records = new Map<string, string | undefined>()
  private readonly state: ReplicatedMachine['state']

  constructor({ machine }: TextMachine) {
    this.state = machine.state
    this.clearSystemState()
  }

  saveAndReload(): void {
    // This writes the pages that have changed into `records`.
    this.state.system.takeUnsaved(this.records)
    this.clearSystemState()

    // The reversal shows that the order does not matter.
    const saved = new Map<string, string>()
    for (const [name, text] of [...this.records].toReversed()) if (text !== undefined) saved.set(name, text)

    // `loadRecords` is a generator, which works in steps.
    Array.from(this.state.system.loadRecords(saved))
  }

  /** Installs an empty system state, in which `isSaved` turns on the tracking of changes. */
  private clearSystemState(): void {
    const { options, keys } = this.state.system
    this.state.system = new SystemState({ ...options, isSaved: true })
    // The time for which keys are retained is not in any page, so it is carried over by hand.
    this.state.system.keys.retention = keys.retention
  }
}

/**
 * Uses a new key, one of four clients, and one of 13 timers, which emits an event when it fires. Over many rounds, keys
 * expire, clients are evicted, and old events are dropped.
 */
function playRound(tester: TextMachine, round: number): void {
  const timer = { name: `t${round % 13}`, at: round + 5, command: { emit: 'é'.repeat(400) } }
  const key = withKey(`k${round}`, { time: 3 * round })
  // A square modulo 7 has four possible values, which come in an uneven order.
  const clientId = `c${(round * round) % 7}`
  // A call says how many commands its client had seen (`since`), and the lowest call that it still waits for.
  const since = tester.machine.state.commands
  const client = fromClient(clientId, { sequence: round, since, lowest: Math.floor(round / 2) })

  tester.run({ schedule: timer }, { ...key, ...client })
  tester.fire(round)
}

test('a state that is reloaded from snapshots or records stays identical to one that is not', () => {
  // These limits have space for only three of the four clients, and for a few events of 400 characters.
  const limits = { clients: 3, eventsLength: 2000 }
  const steady = machineWithLimits(limits)
  const fromSnapshots = machineWithLimits(limits)
  const fromRecords = machineWithLimits(limits)
  const storage = new RecordStorage(fromRecords)
  const roundsPerReload = 9

  for (let round = 1; round <= 100; round++) {
    for (const tester of [steady, fromSnapshots, fromRecords]) playRound(tester, round)

    if (round % roundsPerReload === 0) {
      fromSnapshots.install(fromSnapshots.snapshot())
      storage.saveAndReload()
    }
  }

  // A truncated snapshot must change nothing either.
  const truncated = steady.snapshot().subarray(0, 3000)
  expect(() => fromSnapshots.install(truncated)).toThrow(Malformed)

  for (const reloaded of [fromSnapshots, fromRecords]) {
    expect(reloaded.sum).toBe(steady.sum)
    expect(crc32(reloaded.snapshot())).toBe(crc32(steady.snapshot()))
  }
})

// A page's name is its table and its number. No table has rows like `x`, and there is no table `other`.
test.each(['keys:0', 'timers:0', 'events:0', 'clients:1', 'other:0'])('a damaged page %s is refused', (name) => {
  const { system } = new TextMachine().machine.state

  expect(() => system.load(name, 'x\n')).toThrow(`cannot read the page ${name}`)
})
