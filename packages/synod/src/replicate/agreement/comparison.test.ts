import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { crashFaults, simpleMembership, Unknown, type EngineStatus, type Ports } from '../../core/index.ts'
import type { Operation } from '../../machine/index.ts'
import { silent } from '../options.ts'
import { Signals } from '../signals.ts'
import { ReplicaState } from '../states.ts'
import { Comparison } from './comparison.ts'
import { Quarantine } from './quarantine.ts'
import { Reporter } from './reporter.ts'

// Members check that their states are equal. One member asks for a comparison with a `compare` operation, and each
// member then reports a digest (a checksum) of its state. A state is _confirmed_ if a majority has the same digest.
//
// These tests cover cases that a simulated cluster does not reach. `comparison.requiredState` is 'comparing' while the
// member must wait for a confirmation, and undefined once it may serve.

/** The first cluster level at which all members respond to `compare`. */
const comparingLevel = 2

const disk = { write: () => undefined, sync() {}, syncDirectory() {}, remove() {} } as unknown as Ports['disk']

/**
 * Member a, in manual time. Its operations are applied at once. Member b reports the same digests as a, and c is down.
 */
class ScriptedMember extends ManualTime {
  readonly self = 'a'
  readonly electionTimeout = 5000
  readonly status = { committedMembership: simpleMembership(['a', 'b', 'c']) } as EngineStatus
  readonly machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  readonly signals = new Signals()
  readonly state = new ReplicaState()
  readonly quarantine = new Quarantine({ disk, log: silent }, () => undefined)
  /** Whether the peers have announced that they respond to `compare`. */
  havePeersAnnouncedCompare = true
  readonly peersRespondTo = (): boolean => this.havePeersAnnouncedCompare
  readonly enter = (call: () => void): void => call()
  readonly read = async <State>(take: () => State) => ({ state: take() })
  losesOperations = false
  comparisonsRequested = 0
  /** The index of the last applied entry. */
  applied = 0

  /** Builds the comparison, raises the cluster level to `comparingLevel`, and applies one command. */
  async start(): Promise<Comparison> {
    const { machine, signals, quarantine, state } = this
    const parts = { member: this, machine, signals, quarantine, state }
    const comparison = new Comparison({
      ...parts,
      reporter: new Reporter(parts),
      guard: { discardedThrough: 0, awaitsVerdict: false, discardReports: () => undefined },
      catchUp: { isComplete: true },
      hints: { text: () => '' },
      faultModel: crashFaults,
      log: silent,
    })
    signals.opened.emit()

    // The raise itself is encoded for level 0, which is still in force.
    this.applied++
    machine.apply(this.applied, entryAt(0, { type: 'raise', level: comparingLevel }), /* contexts */ undefined)
    // A command needs an open session.
    this.apply({ type: 'open', member: 'a', opening: 1 })
    this.apply(commandWith({ text: '1' }))
    return comparison
  }

  async submit(operation: Operation) {
    if (operation.type === 'compare') this.comparisonsRequested++
    if (this.losesOperations) return new Unknown('lost', { code: 'timeout' })

    // Tell the machine to compute a digest at the index that this operation is about to get.
    if (operation.type === 'compare') this.machine.digests.request(this.applied + 1, operation.isUrgent)
    this.apply(operation)

    // Member b reports the same digest.
    if (operation.type === 'digest') {
      const details = { content: null, extra: [], isCopy: false, isDisputed: false }
      this.apply({ type: 'digest', digest: { ...operation.digest, member: 'b', details } })
    }
    return { outcome: undefined, session: 1 }
  }

  /** Makes the member compute a digest of its present state, as if a peer had asked for one. */
  beginDigest(): void {
    this.machine.digests.begin(this.applied)
    this.signals.applied.emit()
  }

  private apply(operation: Operation): void {
    this.applied++
    this.machine.apply(this.applied, entryAt(comparingLevel, operation), /* contexts */ undefined)
    this.signals.applied.emit()
  }
}

test('a member whose report is lost asks for another comparison, even if its state was compared before', async () => {
  const member = new ScriptedMember()
  await member.start()
  member.state.enter('serving')
  // Each of the two periods is longer than the pause between comparisons.
  const periodMs = 3000
  await member.runUntil(periodMs)
  expect(member.comparisonsRequested).toBe(0)

  member.losesOperations = true
  member.beginDigest()
  await member.runUntil(2 * periodMs)

  expect(member.comparisonsRequested).toBe(1)
})

// A state that came from a peer's snapshot is a _copy_, which `Quarantine` remembers. A copy agrees with that peer even
// if both are wrong, so the other members get time to object.
test('a copy is confirmed after one election timeout without objection, although it is compared again meanwhile', async () => {
  const member = new ScriptedMember()
  member.quarantine.markCopy()
  const comparison = await member.start()
  member.state.enter('comparing')

  await member.runUntil(member.electionTimeout - 1)
  expect(comparison.requiredState).toBe('comparing')
  expect(member.comparisonsRequested).toBeGreaterThan(1)

  await member.runUntil(member.electionTimeout)
  expect(comparison.requiredState).toBeUndefined()
})

test('a state counts as a copy as soon as the engine has adopted a snapshot, before that is installed', async () => {
  const member = new ScriptedMember()
  await member.start()
  member.signals.ticked.emit()
  expect(member.quarantine.isCopy).toBe(false)

  // A snapshot beyond the last applied entry can only have come from a peer.
  Object.assign(member.status, { snapshot: { index: 100 } })
  member.signals.ticked.emit()

  expect(member.quarantine.isCopy).toBe(true)
})

test('at cluster level 2, a member asks for its comparison even if no peer has announced support for that', async () => {
  const member = new ScriptedMember()
  member.havePeersAnnouncedCompare = false
  const comparison = await member.start()

  member.state.enter('comparing')
  await member.runUntil(0)

  // The state is confirmed, so the member must have asked.
  expect(comparison.requiredState).toBeUndefined()
})
