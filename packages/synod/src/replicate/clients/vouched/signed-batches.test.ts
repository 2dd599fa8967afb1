import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { entryAt, standaloneMachine } from '../../../../test/fixtures/replicate/standalone-machine.ts'
import { Malformed } from '../../../core/index.ts'
import type { Guard } from '../../../machine/guard.ts'
import { missingOutcome, readCommandBatch, type Operation, type ReplicatedMachine } from '../../../machine/index.ts'
import { newestLevel } from '../../../machine/log/levels.ts'
import type { MachineObserver } from '../../../machine/observer.ts'
import type { MachineParts } from '../../../machine/replicated-machine.ts'
import { writeCommandBatch, type BatchHead } from '../../../machine/signed/batch.ts'
import { systemLimits } from '../../../machine/system/limits.ts'
import { versioned } from '../../../machine/versioned.ts'
import { batchesPerEntryMax, ByzantineFilter } from '../../byzantine-filter.ts'
import { batchVerifier, keyTextOf, signBatch } from './statements.ts'

// Goal: a batch is applied at most once, and only as its client has signed it. Method: call the machine directly.
//
// Under PBFT, a client signs its commands in batches. The head of a batch has the client's `id`, the batch's `sequence`
// number, and in `lowest` the number of the client's oldest unfinished batch. `since` is how many commands the cluster
// had applied, as far as the client knew. The machine keeps a table with a record of outcomes for each client.

const adder = versioned({
  version: 1,
  initial: () => 0,
  commands: {
    add(sum: number, amount: number): number {
      if (amount < 0) throw new RangeError('negative')
      return sum + amount
    },
  },
})

const { publicKey, privateKey } = generateKeyPairSync('ed25519')
const signer = keyTextOf(publicKey)

/** Returns a signed batch with one `add` command for each amount. */
function batchOf(amounts: readonly number[], fields: Partial<BatchHead> = {}): string {
  const head = { cluster: 'own', signer, id: 'client', sequence: 1, lowest: 1, since: 0, ...fields }
  const commands = amounts.map((amount) => JSON.stringify(['add', amount]))
  return writeCommandBatch(head, commands, (text) => signBatch(text, privateKey))
}

function ignore(): void {}

/** A machine at the newest level, and the outcomes that it has reported. */
class Log {
  readonly machine: ReplicatedMachine
  readonly reported: (readonly string[])[] = []
  private readonly filter = new ByzantineFilter()
  private index = 0

  constructor(parts: Partial<MachineParts> = {}) {
    const observer: MachineObserver = {
      changed: ignore,
      migrated: ignore,
      reachedKind: ignore,
      replaced: ignore,
      thrown: ignore,
      batchApplied: (_, outcomes) => void this.reported.push(outcomes),
    }
    this.machine = standaloneMachine(adder, {
      filter: this.filter,
      verifyBatch: batchVerifier('own'),
      observer,
      ...parts,
    })

    // Enable all features of this release, and switch to version 1 of the adder.
    const { state } = this.machine
    const entry = { index: 0, done: 0, inputs: undefined }
    state.perform({ type: 'raise', level: newestLevel }, entry)
    state.perform({ type: 'upgrade', version: 1, time: 0, kind: state.code.kinds.get(1) ?? '' }, entry)
  }

  get sum(): unknown {
    return this.machine.state.storage.state
  }

  /** Applies an entry with these batches. Returns true if the machine had to pause before the end of the entry. */
  decide(...batches: readonly string[]): boolean {
    const operations = batches.map((text): Operation => ({ type: 'signedCommands', text, time: 0 }))

    this.index++
    this.filter.decided(this.index, 'a')
    return this.machine.applyInSteps(this.index, entryAt(newestLevel, ...operations), undefined)
  }

  outcomesOf(batch: string): readonly string[] | undefined {
    return this.machine.state.signedBatches.outcomesOf(readCommandBatch(batch))
  }
}

test('only the first true copy of a batch is applied', () => {
  const log = new Log()
  const batch = batchOf([1, 2])

  const altered = batch.replace('["add",2]', '["add",200]')
  const ofOtherCluster = batchOf([1000], { cluster: 'another' })
  log.decide(altered, ofOtherCluster)
  expect(log.outcomesOf(batch)).toBeUndefined()

  log.decide(batch, batch)
  log.decide(batch)
  expect(log.sum).toBe(3)
  expect(log.reported).toHaveLength(1)
  expect(log.outcomesOf(batch)).toEqual(log.reported[0])
})

test('a signature has only one spelling', () => {
  const batch = batchOf([1])

  // Node.js would decode each of these to the same signature. The last base64 digit has unused bits.
  const lastDigit = batch.indexOf('==') - 1
  const withUnusedBit = String.fromCodePoint((batch.codePointAt(lastDigit) ?? 0) + 1)

  const spellings = [` ${batch}`, batch.replace('==', ''), batch.replace(/.==/, `${withUnusedBit}==`)]
  for (const spelling of spellings) expect(() => readCommandBatch(spelling)).toThrow(Malformed)
})

test('an entry with a malformed batch, or with too many batches, is skipped', () => {
  const log = new Log()
  const batch = batchOf([1])

  // `sequence` must be less than 16 ahead of `lowest`, which is 1.
  const tooFarAhead = batchOf([1], { sequence: 17 })
  for (const malformed of ['', `${batch}\t{`, `${batch}\t7`, batchOf([]), tooFarAhead]) log.decide(batch, malformed)
  log.decide(...Array.from({ length: batchesPerEntryMax + 1 }, () => batch))
  expect(log.sum).toBe(0)

  log.decide(...Array.from({ length: batchesPerEntryMax }, () => batch))
  expect(log.sum).toBe(1)
})

test('the batch of an evicted client has no outcome, and is not applied again', () => {
  const log = new Log({ limits: { ...systemLimits, clients: 1 } })
  const batch = batchOf([1])
  log.decide(batch)

  // Ten other clients push the first one out of the table. Each knows of all commands before its own.
  for (let other = 1; other <= 10; other++) log.decide(batchOf([0], { id: `other-${other}`, since: other }))
  log.decide(batch)
  expect(log.outcomesOf(batch)).toEqual([missingOutcome])

  // The client's next batch gets it a new record. Even then, the old batch is not applied again, so the sum is 1 + 10.
  log.decide(batchOf([10], { sequence: 2, since: log.machine.state.commands }))
  log.decide(batch)
  expect(log.sum).toBe(11)
})

test('a full table keeps no outcomes, but still applies each batch once', () => {
  // `clientsLength` limits the total length of the outcomes in the table.
  const log = new Log({ limits: { ...systemLimits, clientsLength: 0 } })
  const batch = batchOf([1])

  log.decide(batch, batch)

  expect(log.sum).toBe(1)
  expect(log.outcomesOf(batch)).toEqual([missingOutcome])
})

/**
 * A guard has the last word on whether a command that throws is rejected. At the first such command, this one sets the
 * given flag: `isWaiting` postpones the command until the members have voted on it, and `hasStopped` stops the member.
 */
function guardThat(reaction: 'isWaiting' | 'hasStopped'): Guard & { isWaiting: boolean } {
  let hasReacted = false

  return {
    hasStopped: false,
    isWaiting: false,
    outcomeOf(_, attempt) {
      const thrown = attempt()
      if (thrown !== undefined && !hasReacted) Object.assign(this, { [reaction]: true })
      hasReacted ||= thrown !== undefined
      return thrown
    },
    isRejected: () => false,
    whenDecided: ignore,
    applied: ignore,
    snapshotAt: ignore,
  }
}

test('a batch continues with the command that was postponed', () => {
  const guard = guardThat('isWaiting')
  const log = new Log({ guard })

  // The command -1 throws, and is postponed.
  const isPaused = log.decide(batchOf([1, -1, 10]))
  expect(isPaused).toBe(true)
  expect(log.reported).toEqual([])

  guard.isWaiting = false
  const isStillPaused = log.machine.proceed()
  expect(isStillPaused).toBe(false)
  expect(log.sum).toBe(11)
  expect(log.machine.state.commands).toBe(3)
  expect(log.reported).toMatchObject([{ length: 3, 1: expect.stringContaining('negative') }])
})

test('a member that stops in the middle of a batch reports no outcomes', () => {
  const log = new Log({ guard: guardThat('hasStopped') })

  log.decide(batchOf([1, -1, 10]))

  expect(log.reported).toEqual([])
})
