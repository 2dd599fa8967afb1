import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { simpleMembership, type EngineStatus } from '../../core/index.ts'
import { MachineCode, newestLevel, type Operation } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { silent } from '../options.ts'
import { Signals } from '../base/signals.ts'
import { featuresOf } from './features.ts'
import { LevelRaiser } from './level-raiser.ts'

// The cluster level says which of Synod's formats and rules are in force. Raising it "finalizes" an upgrade, because
// members can then no longer go back to an earlier release.
//
// These tests check that the level is raised only as far as every member's release supports it. A member shows what it
// supports through the features in its metadata (its contact), which is scripted here. `npm run upgrade` runs the
// earlier releases themselves.

const code = new MachineCode({ initial: () => 0, apply: (sum: number, add: number) => sum + add })
const contactWith = (features: string[]): string => writeContact({ disk: 'd', features })

const featuresWith = (consentedLevel: number): string[] =>
  featuresOf(code, { versions: [0], consentedLevel, runtime: 'Node.js', keyRetention: 1 })

/** The metadata of an earlier release, which supports the levels up to this one. */
function earlierRelease(level: number, { holds = false } = {}): string {
  const features = featuresWith(holds ? 0 : newestLevel)
  return contactWith(features.map((feature) => (feature.startsWith('level:') ? `level:${level}` : feature)))
}

const upgraded = contactWith(featuresWith(newestLevel))
const heldAt050 = earlierRelease(3, { holds: true })

/** The members a, b and c all vote. Those that are not listed are upgraded. */
function statusWith(others: Record<string, string>): EngineStatus {
  const membership = simpleMembership(['a', 'b', 'c'], { a: upgraded, b: upgraded, c: upgraded, ...others })
  return { membership, committedMembership: membership } as unknown as EngineStatus
}

/** Member a, whose operations are applied at once. */
class ScriptedMember extends ManualTime {
  readonly self = 'a'
  readonly electionTimeout = 1000
  readonly machine = { level: 0, commands: 0, isUnused: true }
  status = statusWith({})
  /** What the member learns when it catches up. */
  statusAfterRead: EngineStatus | undefined
  readonly isNewCluster = false
  /** The levels of the raises that this member has proposed. */
  readonly raises: number[] = []
  readonly loggedFields: unknown[] = []
  readonly signals = new Signals()
  readonly raiser: LevelRaiser

  constructor(isByzantine: boolean) {
    super()
    this.raiser = new LevelRaiser({
      member: this,
      machine: this.machine,
      signals: this.signals,
      advertisement: { setHolding: () => undefined },
      holdUpgrade: false,
      finalLevel: newestLevel,
      isByzantine,
      log: { ...silent, info: (_, fields) => this.loggedFields.push(fields) },
    })
  }

  unhealthy(): string[] {
    return []
  }

  async waitFor(condition: () => boolean): Promise<boolean> {
    return condition()
  }

  async read<State>(take: () => State): Promise<{ state: State }> {
    this.status = this.statusAfterRead ?? this.status
    return { state: take() }
  }

  async submit(operation: Operation): Promise<{ outcome: undefined; session: number }> {
    if (operation.type === 'raise') {
      this.machine.level = operation.level
      this.raises.push(operation.level)
    }
    return { outcome: undefined, session: 0 }
  }

  /** Lets the time pass until this many milliseconds after the start, and returns the cluster level. */
  async levelAt(time: number): Promise<number> {
    await this.runUntil(time)
    return this.machine.level
  }
}

/** Returns a running member, with these fields replaced. */
function started(script: Partial<ScriptedMember>, { isByzantine = false } = {}): ScriptedMember {
  const member = Object.assign(new ScriptedMember(isByzantine), script)
  // This signal makes the raiser look at the membership.
  member.signals.statusChanged.emit()
  return member
}

test.each([
  { isByzantine: false, raises: [newestLevel] },
  { isByzantine: true, raises: [2, newestLevel] },
])('a new cluster proposes the raises $raises if isByzantine is $isByzantine', async ({ isByzantine, raises }) => {
  const member = started({}, { isByzantine })

  await member.runUntil(0)

  expect(member.raises).toEqual(raises)
})

test.each([
  ['most members of 0.5.0 hold the upgrade', { b: heldAt050, c: heldAt050 }],
  ['a member has not started since it ran 0.2.0', { c: earlierRelease(2) }],
])('without PBFT, the cluster is raised to level 3 even if %s', async (_, others) => {
  expect(await started({ status: statusWith(others) }).levelAt(0)).toBe(3)
})

test.each([
  { others: { b: heldAt050, c: heldAt050 }, advice: '`holdUpgrade` is set on b, c: finalize the upgrade there' },
  { others: { c: earlierRelease(1) }, advice: 'which c must support: upgrade or remove' },
])('under PBFT, calls wait for a raise that the members would skip: $advice', async ({ others, advice }) => {
  const member = started({ status: statusWith(others) }, { isByzantine: true })
  expect(await member.levelAt(10_000)).toBe(0)
  expect(member.raiser.isImminent).toBe(true)
  expect(member.raiser.whyCallsWait).toContain(advice)

  // A minority cannot hold the cluster below level 3.
  member.status = statusWith({ c: heldAt050 })
  member.signals.statusChanged.emit()
  expect(await member.levelAt(10_000)).toBe(3)
})

// c has gone back to 0.5.0. In the last row, a learns that only when it catches up.
test.each<[string, Partial<ScriptedMember>]>([
  ['its metadata', { status: statusWith({ c: earlierRelease(3) }) }],
  ['an entry that this member lacks', { statusAfterRead: statusWith({ c: earlierRelease(3) }) }],
])('a member that has gone back prevents finalization, as shown by %s', async (_, script) => {
  const member = started(script)
  expect(await member.levelAt(0)).toBe(3)

  const deadline = 0
  const failure = await member.raiser.finalize(deadline)

  expect(failure?.message).toContain('an earlier release still runs on c')
  expect(member.machine.level).toBe(3)
})

test('the level rises to the highest that all members support, and further when the last one is upgraded', async () => {
  const member = started({ status: statusWith({ c: earlierRelease(3) }) })
  expect(await member.levelAt(10_000)).toBe(3)
  expect(member.raiser.obstacle).toContain('an earlier release still runs on c')

  member.status = statusWith({})
  member.signals.statusChanged.emit()

  // No more time needs to pass.
  expect(await member.levelAt(10_000)).toBe(newestLevel)
})

test('the log does not name a field `level`, which is the severity of a JSON line', () => {
  const member = started({})
  member.machine.isUnused = false

  member.raiser.announceRaise(newestLevel)

  expect(member.loggedFields).toEqual([{ clusterLevel: newestLevel }])
})

test('a new cluster waits only briefly for a member that has never started', async () => {
  // A member that has never started has no metadata.
  const member = started({ status: statusWith({ c: '' }) })
  const waitMs = 2 * member.electionTimeout

  expect(await member.levelAt(waitMs - 1)).toBe(0)
  expect(await member.levelAt(waitMs)).toBe(newestLevel)
})
