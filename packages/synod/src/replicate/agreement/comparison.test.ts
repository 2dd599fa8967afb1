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

// Members check that their states are equal. One member _asks_ for a comparison with a `compare` operation. Each member
// then computes a digest (a checksum) of its state, and _reports_ it with a `digest` operation. A state is _confirmed_
// if a majority has the same digest. Until then, `requiredState` keeps a starting member in the state `comparing`.
// Afterward `requiredState` is undefined, and the member may serve.
//
// A state that came from a peer's snapshot is a _copy_, which `Quarantine` remembers. A copy agrees with that peer even
// if both are wrong, so the other members get time to object.
//
// These tests cover cases that a simulated cluster does not reach. Member a runs in manual time, and its operations are
// applied at once. Member b reports the same digests as a, and c is down.

const disk = { write: () => undefined, sync() {}, syncDirectory() {}, remove() {} } as unknown as Ports['disk']

class ScriptedMember extends ManualTime {
  readonly self = 'a'
  readonly electionTimeout = 5000
  readonly status = { committedMembership: simpleMembership(['a', 'b', 'c']) } as EngineStatus
  readonly machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  readonly signals = new Signals()
  readonly state = new ReplicaState()
  readonly quarantine = new Quarantine({ disk, log: silent }, () => undefined)
  /** Whether the peers have announced that they respond to `compare`. */
  readonly peersRespondTo = (): boolean => true
  readonly enter = (call: () => void): void => call()
  readonly read = async <State>(take: () => State) => ({ state: take() })
  losesOperations = false
  /** How many comparisons the member has asked for. */
  requests = 0
  applied = 0

  /** Builds the comparison, raises the cluster level to 2, and applies one command. */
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

    // Raise the level from 0 to 2, which is the first level at which all members respond to `compare`. The first
    // argument of `entryAt` is the level in force when the entry is written.
    machine.apply(++this.applied, entryAt(0, { type: 'raise', level: 2 }), undefined)
    // A command needs an open session.
    this.apply({ type: 'open', member: 'a', opening: 1 })
    this.apply(commandWith({ text: '1' }))
    return comparison
  }

  async submit(operation: Operation) {
    if (operation.type === 'compare') this.requests++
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

  private apply(operation: Operation): void {
    this.machine.apply(++this.applied, entryAt(2, operation), undefined)
    this.signals.applied.emit()
  }
}

test('a member whose report is lost asks for another comparison, even if its state was compared before', async () => {
  const member = new ScriptedMember()
  await member.start()
  member.state.enter('serving')
  // The times are milliseconds since the start. Each period is longer than the interval between comparisons.
  await member.runUntil(3000)
  expect(member.requests).toBe(0)

  // Let the member compute a digest, whose report is then lost.
  member.losesOperations = true
  member.machine.digests.begin(member.applied)
  member.signals.applied.emit()
  await member.runUntil(6000)

  expect(member.requests).toBe(1)
})

test('a copy is confirmed after one election timeout without objection, although it is compared again meanwhile', async () => {
  const member = new ScriptedMember()
  member.quarantine.markCopy()
  const comparison = await member.start()
  member.state.enter('comparing')

  await member.runUntil(member.electionTimeout - 1)
  expect(comparison.requiredState).toBe('comparing')
  expect(member.requests).toBeGreaterThan(1)

  await member.runUntil(member.electionTimeout)
  expect(comparison.requiredState).toBeUndefined()
})

test('a state counts as a copy as soon as the engine has adopted a snapshot, before that is installed', async () => {
  const member = new ScriptedMember()
  await member.start()
  member.signals.ticked.emit()
  expect(member.quarantine.isCopy).toBe(false)

  Object.assign(member.status, { snapshot: { index: 100 } })
  member.signals.ticked.emit()

  expect(member.quarantine.isCopy).toBe(true)
})

test('at level 2, a member asks for its comparison whatever a peer has published', async () => {
  // No peer has announced that it responds to `compare`.
  const member = Object.assign(new ScriptedMember(), { peersRespondTo: () => false })
  const comparison = await member.start()

  member.state.enter('comparing')
  await member.runUntil(0)

  // The state is confirmed, so the member must have asked.
  expect(comparison.requiredState).toBeUndefined()
})
