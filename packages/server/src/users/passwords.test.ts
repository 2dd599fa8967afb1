import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Passwords, PasswordsClosed } from './passwords.ts'

// Goal: a cancelled call uses neither memory nor CPU, and every other call gets its own result. Method: the real
// thread, at bcrypt's lowest cost, 4. `isRight` takes a user's name, the password to check, the stored hash (undefined
// for an unknown user), and the call that waits.

function started(): Passwords {
  const passwords = new Passwords(4)
  onTestFinished(async () => passwords.close())
  return passwords
}

const activeCall = { cancelled: false }

test('cancelled calls free space in a full queue', async () => {
  const passwords = started()
  const call = { cancelled: false }
  // 32 such passwords, at two bytes per character, fill the queue's 64 MiB.
  const long = 'a'.repeat(1024 * 1024)

  const answers = Promise.allSettled(
    Array.from({ length: 32 }, async () => passwords.isRight('u', long, undefined, call)),
  )
  expect(passwords.isBusy).toBe(true)

  call.cancelled = true
  expect(passwords.isBusy).toBe(false)
  await answers
})

test("the threads skip cancelled calls, and no call gets another's result", async () => {
  const passwords = started()
  const hash = await passwords.hash('right', activeCall)

  const [cancelled, right, wrong, unknownUser, rightAgain] = await Promise.allSettled([
    passwords.isRight('u', 'right', hash, { cancelled: true }),
    passwords.isRight('u', 'right', hash, activeCall),
    passwords.isRight('u', 'wrong', hash, activeCall),
    passwords.isRight('u', 'right', undefined, activeCall),
    passwords.isRight('u', 'right', hash, activeCall),
  ])

  expect(cancelled).toMatchObject({ status: 'rejected' })
  expect(right).toMatchObject({ value: true })
  expect(wrong).toMatchObject({ value: false })
  expect(unknownUser).toMatchObject({ value: false })
  expect(rightAgain).toMatchObject({ value: true })
})

test('thousands of logins may wait, and those with the same name and password share one check', async () => {
  const passwords = started()
  const hash = await passwords.hash('right', activeCall)
  const checks = vi.spyOn(Worker.prototype, 'postMessage')
  onTestFinished(() => checks.mockRestore())

  // 3,000 logins of three users. Each check is one message to a thread.
  const logins = Array.from({ length: 3000 }, async (_, i) => passwords.isRight(`u${i % 3}`, 'right', hash, activeCall))

  expect(passwords.isBusy).toBe(false)
  expect(new Set(await Promise.all(logins))).toEqual(new Set([true]))
  expect(checks).toHaveBeenCalledTimes(3)
})

test('after it is closed, both waiting and new calls fail', async () => {
  const passwords = started()
  const before = passwords.hash('a', activeCall).catch((error: unknown) => error)

  await passwords.close()

  expect(await before).toBeInstanceOf(PasswordsClosed)
  await expect(passwords.isRight('u', 'a', undefined, activeCall)).rejects.toBeInstanceOf(PasswordsClosed)
})
