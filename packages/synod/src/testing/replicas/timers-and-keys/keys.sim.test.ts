import { expect, test } from 'vitest'
import { calm } from '../../../../test/fixtures/replicate/timer-machines.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// A command that is repeated with the same _key_ takes effect only once, and returns its first result.

test('keys and timers outlast a switch of the version', async () => {
  // Version 1 appends its command to a text, and schedules the command "b". Version 2 appends in capitals.
  const upgradeFrom = versioned({
    version: 1,
    initial: () => '',
    apply(text: string, add: string, { now, schedule }) {
      schedule('later', now + 6000, 'b')
      return text + add
    },
  })
  const next = versioned({
    version: 2,
    previous: upgradeFrom,
    initial: () => '',
    apply: (text: string, add: string) => text + add.toUpperCase(),
  })
  await simulateReplicas({ ...calm, machine: next, upgradeFrom }, async (replicas) => {
    await replicas.replica().propose('a', { key: 'k' })

    await replicas.upgrade()
    await replicas.sleep(6000)

    // The key still has the result of version 1. Version 2 has run the timer, and so has added a capital B.
    expect(await replicas.replica().propose('a', { key: 'k' })).toBe('a')
    expect(await replicas.replica().read()).toBe('aB')
  })
})

test('an empty key is rejected', async () => {
  const counter = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
  await simulateReplicas({ ...calm, machine: counter, members: ['a'] }, async (replicas) => {
    await expect(replicas.replica().propose(1, { key: '' })).rejects.toThrow('1 to 256 characters')
  })
})

test('a repeated key ignores the order of fields, and values that the schema generates', async () => {
  let generated = 0
  // A validator in the Standard Schema format, which replaces the first input with 1, the second with 2, and so on. The
  // command returns that number, so a repetition that was executed again would not return 1.
  const inputs = { set: { '~standard': { validate: () => ({ value: ++generated }) } } }
  const register = versioned({
    version: 1,
    initial: () => 0,
    inputs,
    commands: { set: (_: number, value: unknown) => Number(value) },
  })
  await simulateReplicas({ ...calm, machine: register, members: ['a'] }, async (replicas) => {
    // `calls.command` is the entry point for a remote client's call.
    const set = async (input: unknown) => replicas.replica().calls.command('set', input, { key: 'k' }, 'client')
    expect(await set({ a: 1n, b: { c: 2, d: 3 } })).toBe(1)
    expect(await set({ b: { d: 3, c: 2 }, a: 1n }), 'the same input in another order').toBe(1)
    await expect(set({ a: 2n, b: { c: 2, d: 3 } })).rejects.toMatchObject({ detail: { code: 'key-reused' } })
  })
})
