import { expect, test } from 'vitest'
import { SessionLog } from '../../../test/fixtures/replicate/session-log.ts'
import { reply } from '../index.ts'

// Goal: mistakes in `apply` reject a _strict_ command, which is the kind that current builds propose. The commands of
// earlier builds are not checked, so that they keep their outcomes in a replay. The two kinds are applied as
// `log.strict(session, sequence, command)` and `log.command(session, sequence, command)`. `log.open()` opens a session,
// in which commands are numbered from 1. An outcome's type is `answer` if the command succeeded, and otherwise `thrown`.
//
// `apply` returns the next state, or `reply(state, result)` if the command also has a result.

type Hits = { readonly hits: number; readonly list: number[] }
const noHits = (): Hits => ({ hits: 0, list: [] })
const ownSnapshotFormat = { snapshot: (state: unknown) => [state], restore: ([state]: readonly unknown[]) => state }

/** `why` is a part of the expected error. The last two rows modify the frozen state. */
const mistakes: { why: string; apply: (state: Hits) => unknown }[] = [
  { why: 'must not be async', apply: async (state) => state },
  { why: 'must not be async', apply: async () => Promise.reject(new Error('not left unhandled')) },
  { why: '`apply` returned undefined', apply: () => undefined },
  { why: 'seem to be swapped', apply: (state) => reply('ok', { ...state, hits: 1 }) },
  { why: 'seem to be swapped', apply: (state) => reply({ ok: true }, state) },
  { why: 'read only property', apply: (state) => Object.assign(state, { hits: 1 }) },
  { why: 'not extensible', apply: (state) => ({ ...state, hits: state.list.push(1) }) },
]

test.each(mistakes)('a strict command is rejected, and the state kept, with the error $why', ({ why, apply }) => {
  for (const format of [{}, ownSnapshotFormat]) {
    const log = new SessionLog({ initial: noHits, apply, ...format })
    const outcome = log.strict(log.open(), 1, null)

    expect(outcome).toMatchObject({ type: 'thrown', message: expect.stringContaining(why) })
    expect(log.state).toStrictEqual(noHits())
  }
})

test.each<{ why: string; next: unknown }>([
  { why: 'state.hits is undefined', next: { hits: undefined, list: [] } },
  { why: 'state.hits is -0', next: { hits: -0, list: [] } },
  { why: 'state.list[0] is -0', next: { hits: 0, list: [-0] } },
  { why: 'state.hits is NaN', next: { hits: Number.NaN, list: [] } },
])('a strict command is rejected if afterwards $why', ({ why, next }) => {
  const log = new SessionLog({ initial: (): unknown => ({ hits: 0, list: [0] }), apply: () => next })

  const outcome = log.strict(log.open(), 1, null)

  expect(outcome).toMatchObject({ name: 'NotPlain', message: expect.stringContaining(why) })
})

test('a Map in the state cannot be modified by a strict command', () => {
  const log = new SessionLog({
    initial: () => new Map<string, number>(),
    apply(map: Map<string, number>, how: 'byCopy' | 'inPlace') {
      const next = how === 'byCopy' ? new Map(map) : map
      return next.set(`${map.size}`, 1)
    },
    snapshot: (map) => [[...map]],
  })
  const session = log.open()

  expect(log.strict(session, 1, 'byCopy')?.type).toBe('answer')
  expect(log.strict(session, 2, 'inPlace')?.type).toBe('thrown')
  expect(log.strict(session, 3, 'byCopy')?.type).toBe('answer')
  expect(log.state.size).toBe(2)
})

test('commands of an earlier release keep their outcomes, and a restored member accepts the same strict ones', () => {
  const machine = {
    initial: (): { hits: number; note?: undefined } => ({ hits: 0 }),
    apply: (state: { hits: number; note?: undefined }, isInPlace: boolean) =>
      isInPlace ? Object.assign(state, { hits: state.hits + 1, note: undefined }) : { ...state, hits: state.hits + 1 },
  }
  const log = new SessionLog(machine)
  const copy = new SessionLog(machine)
  const session = log.open()
  const inPlace = true
  const byCopy = false

  // An earlier release's command may change the state in place, and this one adds an undefined field. A second member
  // is then restored from a snapshot, which drops that field.
  expect(log.command(session, 1, inPlace)?.type).toBe('answer')
  log.copyTo(copy, { partBytes: 100 })

  // A strict command may not add an undefined field. If the existing one counted too, only the first member would
  // reject command 2, and the two would diverge.
  for (const member of [log, copy]) {
    expect(member.strict(session, 2, byCopy)?.type).toBe('answer')
    expect(member.strict(session, 3, inPlace)?.type).toBe('thrown')
    expect(member.command(session, 4, inPlace)?.type).toBe('answer')
    expect(member.state).toStrictEqual({ hits: 3, note: undefined })
  }
})
