import { expect, test } from 'vitest'
import { assert, type Halt, type Host } from '../core/index.ts'
import { GuardedHost } from './guarded-host.ts'

// `GuardedHost` stands between a member and everything that calls it. It halts the member if a call throws, and drops
// all calls from then on.

/** Guards a fake member that records its calls, and that runs `flush` when it is flushed. */
function guardFakeMember(flush: (guard: GuardedHost) => void): { guard: GuardedHost; halts: Halt[]; calls: string[] } {
  const halts: Halt[] = []
  const calls: string[] = []
  const guard = new GuardedHost((halt) => halts.push(halt))
  const host: Host = {
    alarm: () => void calls.push('alarm'),
    flush: () => flush(guard),
    arrived: () => void calls.push('arrived'),
    greeted: () => void calls.push('greeted'),
    refused: () => void calls.push('refused'),
    connected: () => void calls.push('connected'),
    introduce: () => {
      calls.push('introduce')
      return undefined
    },
  }
  guard.bind(host)
  return { guard, halts, calls }
}

function callEverything(guard: GuardedHost): void {
  guard.alarm()
  guard.arrived('b', new Uint8Array(1))
  guard.greeted({ cluster: '0'.repeat(16), from: 'b', to: 'a', diskId: 'd', protocol: 'raft', contact: '' }, () => {})
  guard.refused('b', { code: 'busy', message: 'later' })
  guard.connected('b')
  guard.introduce()
}

const everything = ['alarm', 'arrived', 'greeted', 'refused', 'connected', 'introduce']

test('a call that throws halts the member, and later calls are dropped', () => {
  const { guard, halts, calls } = guardFakeMember(() => assert(false, 'log matching: equal terms, equal entries'))
  callEverything(guard)
  expect(calls).toEqual(everything)

  guard.flush()
  expect(halts).toMatchObject([
    { code: 'assertion', message: 'assertion failed: log matching: equal terms, equal entries' },
  ])

  callEverything(guard)
  guard.enter(() => calls.push('entered'))
  expect(calls).toEqual(everything)
})

test('an unexpected error halts too, and is kept as the cause', () => {
  const cause = new TypeError('x is undefined')
  const { guard, halts } = guardFakeMember(() => {})

  guard.enter(() => {
    throw cause
  })

  expect(halts).toEqual([{ code: 'assertion', message: 'unexpected error: x is undefined', cause }])
})

test('only the first halt is reported', () => {
  const disk: Halt = { code: 'disk', message: 'cannot sync' }
  const { guard, halts } = guardFakeMember((inside) => {
    inside.halt(disk)
    throw new Error('and then it stumbled')
  })

  guard.flush()
  guard.halt({ code: 'corrupt', message: 'later' })

  expect(halts).toEqual([disk])
})

test('a nested call fails an assertion', () => {
  const { guard, halts } = guardFakeMember((inside) => inside.alarm())

  guard.flush()

  expect(halts[0]?.message).toContain('calls into a member are never nested')
})

test('after closing, calls are dropped and nothing halts', () => {
  const { guard, halts, calls } = guardFakeMember(() => {})
  guard.close()

  callEverything(guard)
  guard.halt({ code: 'disk', message: 'late' })

  expect(calls).toEqual([])
  expect(halts).toEqual([])
})
