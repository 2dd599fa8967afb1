import { expect, onTestFinished, test, vi } from 'vitest'
import { present } from 'synod/internal/core'
import { errors } from 'synod/internal/store'
import { accessAlone, callWith, finishLogin, type AccessAlone } from '../../../test/fixtures/auth/access-alone.ts'

// A simple token expires only after a TTL without any use. Here the TTL is one second. `loggedIn` gives an `Access`
// with a fake clock, and root's token. Each `callerOf` counts as a use of the token.
//
// A login or a renewal is proposed to the log, and makes the token valid for 1,100 ms: the TTL and a tenth more. A use
// proposes a renewal only if less than the TTL is left. A timer runs every 100 ms, for streams and failed renewals.

/** Logs root in. `advance` moves the clock, and runs the timers that become due. */
async function loggedIn(): Promise<AccessAlone & { token: string; advance: (ms: number) => void }> {
  const alone = await accessAlone()
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())

  const token = present(finishLogin(alone.access, alone.root).token, 'the login succeeds')

  const advance = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 100) {
      alone.controls.now += 100
      vi.advanceTimersByTime(100)
    }
  }
  return { ...alone, token, advance }
}

test('a simple token stays valid while it is used, and otherwise expires after its TTL', async () => {
  const { access, controls, proposed, token } = await loggedIn()

  // So far, only the login was proposed.
  expect(access.callerOf(callWith({ token }))).toMatchObject({ user: 'root' })
  expect(proposed).toHaveLength(1)

  // Each use comes within the TTL after the last, and finds less than the TTL left. So it proposes a renewal.
  for (const idleMs of [400, 999, 999]) {
    controls.now += idleMs
    expect(access.callerOf(callWith({ token }))).toMatchObject({ user: 'root' })
  }
  expect(proposed).toHaveLength(1 + 3)

  // The last renewal runs out.
  controls.now += 1100
  expect(access.callerOf(callWith({ token }))).toBe(errors.invalidToken)
  expect(access.callerOf(callWith({ token: 'another' }))).toBe(errors.invalidToken)
})

test('a simple token does not expire while a stream has it open', async () => {
  const { access, token, advance } = await loggedIn()
  const stream = { ...callWith({ token }), isOver: false }
  access.keepTokenAlive(stream)

  advance(5000)
  expect(access.callerOf(stream)).toMatchObject({ user: 'root' })

  // The stream's end is noticed within 100 ms, and the last renewal lasts for another 1,100 ms.
  stream.isOver = true
  advance(1300)
  expect(access.callerOf(stream)).toBe(errors.invalidToken)
})

test('a simple token in use outlasts a loss of quorum, and the other members then learn of its use', async () => {
  const { access, controls, token, advance, otherMember } = await loggedIn()

  controls.hasQuorum = false
  for (let i = 0; i < 5; i++) {
    advance(900)
    expect(access.callerOf(callWith({ token }))).toMatchObject({ user: 'root' })
  }

  // The failed renewal is retried within 100 ms.
  controls.hasQuorum = true
  advance(100)

  expect(otherMember().callerOf(callWith({ token }))).toMatchObject({ user: 'root' })
})
