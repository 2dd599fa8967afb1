import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { entryOf, standaloneMachine } from '../../test/fixtures/replicate/standalone-machine.ts'
import { simpleMembership, type EngineStatus } from '../core/index.ts'
import { MachineCode } from '../machine/index.ts'
import { writeContact } from '../member/index.ts'
import { featuresOf, versionsFeature } from './features.ts'
import { Finalization } from './finalization.ts'
import { silent } from './options.ts'

// Goal: an upgrade is finalized only if no member runs the previous release, which then stops at the result. Method: a
// scripted member. `npm run upgrade` runs the previous release itself.

const adder = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
const upgraded = writeContact({ disk: 'd', features: featuresOf(new MachineCode(adder), [0]) })
const outdated = writeContact({ disk: 'd', features: [versionsFeature([0])] })

/** Members a and b vote and are upgraded. The non-voter c has the given metadata. */
function statusWith(c: string): EngineStatus {
  const membership = { ...simpleMembership(['a', 'b']), learners: ['c'], contacts: { a: upgraded, b: upgraded, c } }
  return { membership, committedMembership: membership } as unknown as EngineStatus
}

class Scripted {
  readonly self = 'a'
  readonly electionTimeout = 1000
  readonly state = { isFinalized: false, commands: 0 }
  status = statusWith(upgraded)
  /** What the member learns when it catches up. */
  latest: EngineStatus | undefined
  isGreetedByOutdated = false
  time = 0
  readonly finalization: Finalization = new Finalization({
    member: this,
    state: this.state,
    holdUpgrade: false,
    isByzantine: false,
    unhealthy: () => [],
    greetedAsOutdated: (peer) => peer === 'c' && this.isGreetedByOutdated,
    advertise: () => undefined,
    log: silent,
  })

  now(): number {
    return this.time
  }

  checkWaits(): void {}

  async waitFor(condition: () => boolean): Promise<boolean> {
    return condition()
  }

  async read<State>(take: () => State): Promise<{ state: State }> {
    this.status = this.latest ?? this.status
    return { state: take() }
  }

  async submit(): Promise<{ outcome: undefined; session: number }> {
    this.state.isFinalized = true
    return { outcome: undefined, session: 0 }
  }

  async finalizesAt(time: number): Promise<boolean> {
    this.time = time
    this.finalization.advance()
    await nextTick()
    return this.state.isFinalized
  }
}

test.each<[string, Partial<Scripted>]>([
  ['its metadata', { status: statusWith(outdated) }],
  ['its handshake', { isGreetedByOutdated: true }],
  ['an entry that this member lacks', { latest: statusWith(outdated) }],
])('a member that has gone back prevents finalization, as shown by %s', async (_, script) => {
  const member: Scripted = Object.assign(new Scripted(), script)
  expect(await member.finalizesAt(0)).toBe(false)
  expect((await member.finalization.finalize(0))?.message).toContain('an earlier release still runs on c')
  expect(member.state.isFinalized).toBe(false)
})

test('a new cluster waits only briefly for a member that has never started', async () => {
  const member = Object.assign(new Scripted(), { status: statusWith('') })
  expect([await member.finalizesAt(0), await member.finalizesAt(2000)]).toEqual([false, true])
})

test('a finalized snapshot begins with a head at which the previous release stops', () => {
  const machine = standaloneMachine(adder)
  machine.apply(1, entryOf({ type: 'finalize' }), undefined)
  const source = machine.snapshot()
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  const bytes = Buffer.concat(chunks)
  expect(JSON.parse(bytes.toString('utf8', 4, 4 + bytes.readUInt32LE()))).toMatchObject({ v: 2, version: 2 ** 53 - 1 })

  const copy = standaloneMachine(adder)
  const sink = copy.install()
  for (const byte of bytes) sink.write(Uint8Array.of(byte))
  sink.finish()
  expect(copy.state.isFinalized).toBe(true)
})
