import { expect, test } from 'vitest'
import { ManualTime } from '../../../test/fixtures/replicate/manual-time.ts'
import { simpleMembership, type EngineStatus } from '../../core/index.ts'
import { MachineCode, newestLevel, reservedVersion, type Operation } from '../../machine/index.ts'
import { writeContact } from '../../member/index.ts'
import { silent } from '../options.ts'
import { Signals } from '../base/signals.ts'
import { featuresOf } from './features.ts'
import { LevelRaiser } from './level-raiser.ts'
import { kindFeature, versionsFeature } from './versions.ts'

// The cluster level says which of Synod's formats and rules are in force. Raising it "finalizes" an upgrade, because
// members can then no longer go back to an earlier release.
//
// These tests check that the level is raised only as far as every member's release supports it. A member shows what it
// supports through the features in its metadata (its contact), which is scripted here. `npm run upgrade` runs the
// earlier releases themselves.

const code = new MachineCode({ initial: () => 0, apply: (sum: number, add: number) => sum + add })
const contactWith = (features: string[]): string => writeContact({ disk: 'd', features })

const upgraded = contactWith(
  featuresOf(code, { versions: [0], consentedLevel: newestLevel, runtime: 'Node.js', keyRetention: 1 }),
)
// The metadata of two earlier releases. The first supports only level 0. The second supports up to level 1, which it
// shows by listing `reservedVersion`, a version that no machine has.
// `versionsFeature` lists a member's versions, and `kindFeature` says which kind of state some of them have.
const atLevel0 = contactWith([versionsFeature([0])])
const atLevel1 = contactWith([
  versionsFeature([0, reservedVersion]),
  kindFeature("newer Synod release's", [reservedVersion]),
])

/** Members a and b vote and are upgraded. The non-voter c has the given metadata. */
function statusWith(contactOfC: string): EngineStatus {
  const contacts = { a: upgraded, b: upgraded, c: contactOfC }
  const membership = { ...simpleMembership(['a', 'b']), learners: ['c'], contacts }
  return { membership, committedMembership: membership } as unknown as EngineStatus
}

/** Member a, whose operations are applied at once. */
class ScriptedMember extends ManualTime {
  readonly self = 'a'
  readonly electionTimeout = 1000
  readonly machine = { level: 0, commands: 0, isUnused: true }
  status = statusWith(upgraded)
  /** What the member learns when it catches up. */
  statusAfterRead: EngineStatus | undefined
  /** Whether c's handshake shows a build of level 0. */
  readonly loggedFields: unknown[] = []
  readonly signals = new Signals()
  readonly raiser: LevelRaiser = new LevelRaiser({
    member: this,
    machine: this.machine,
    signals: this.signals,
    advertisement: { setHolding: () => undefined },
    holdUpgrade: false,
    finalLevel: newestLevel,
    isByzantine: false,
    log: { ...silent, info: (_, fields) => this.loggedFields.push(fields) },
  })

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
    if (operation.type === 'raise') this.machine.level = operation.level
    return { outcome: undefined, session: 0 }
  }

  /** Lets the time pass until this many milliseconds after the start, and returns the cluster level. */
  async levelAt(time: number): Promise<number> {
    await this.runUntil(time)
    return this.machine.level
  }
}

/** Returns a running member, with these fields replaced. */
function started(script: Partial<ScriptedMember>): ScriptedMember {
  const member = Object.assign(new ScriptedMember(), script)
  // This signal makes the raiser look at the membership.
  member.signals.statusChanged.emit()
  return member
}

// c has gone back to a release that supports only level 0. In the last row, a learns that only when it catches up.
test.each<[string, Partial<ScriptedMember>]>([
  ['its metadata', { status: statusWith(atLevel0) }],
  ['an entry that this member lacks', { statusAfterRead: statusWith(atLevel0) }],
])('a member that has gone back prevents finalization, as shown by %s', async (_, script) => {
  const member = started(script)
  expect(await member.levelAt(0)).toBe(0)

  const deadline = 0
  const failure = await member.raiser.finalize(deadline)

  expect(failure?.message).toContain('an earlier release still runs on c')
  expect(member.machine.level).toBe(0)
})

test('the level rises to the highest that all members support, and further when the last one is upgraded', async () => {
  const member = started({ status: statusWith(atLevel1) })
  expect(await member.levelAt(10_000)).toBe(1)
  expect(member.raiser.obstacle).toContain('an earlier release still runs on c')

  member.status = statusWith(upgraded)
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
  const member = started({ status: statusWith('') })
  const waitMs = 2 * member.electionTimeout

  expect(await member.levelAt(waitMs - 1)).toBe(0)
  expect(await member.levelAt(waitMs)).toBe(newestLevel)
})
