import { expect, test } from 'vitest'
import { mockResult, withScriptedMember } from '../fixtures/connect/scripted-member.ts'

// Goal: a client sends its attempts in the right order, and with the numbers by which members detect duplicates.
// Method: a mock member in simulated time, which records the `attempts` and reacts to each with the next of its
// `steps`: `ok` responds with `mockResult`, `drop` closes the connection, `hold` never responds, and any other step
// rejects the call with that code.

test('a command in doubt is repeated with the same numbers', async () => {
  await withScriptedMember({ steps: ['expired', 'drop', 'no-leader', 'ok'] }, async ({ commands }, attempts) => {
    expect(await commands.add('')).toBe(mockResult)
    // With `since`, an attempt tells the members that the command was not among the first `since` that they applied.
    // The mock reports one more applied command after each attempt.
    expect(attempts).toMatchObject([
      { sequence: 1, since: 0 },
      // The rejection `expired` shows that the command was not applied, so the client may use the latest count.
      { sequence: 1, since: 1 },
      // After the `drop`, the command may have been applied, so the count must not change any more.
      { sequence: 1, since: 1 },
      { sequence: 1, since: 1 },
    ])
  })
})

test('the members keep an outcome for as long as its caller waits', async () => {
  await withScriptedMember({ steps: ['hold', 'ok', 'ok', 'ok'] }, async ({ commands }, attempts) => {
    const held = commands.add('')
    await commands.add('')
    await commands.add('')
    await expect(held).rejects.toThrow('timed out')
    await commands.add('')

    // `lowest` is the sequence number of the oldest command whose caller still waits.
    expect(attempts.map(({ lowest }) => lowest)).toEqual([1, 1, 1, 4])
  })
})

test('a command waits until an earlier subscription has its position', async () => {
  await withScriptedMember({ steps: ['overloaded', 'ok', 'ok'] }, async (client, attempts) => {
    // A subscription first asks for its starting position among the events. Here, it has to ask twice.
    client.subscribe()
    await client.commands.add('')
    expect(attempts.map(({ type }) => type)).toEqual(['position', 'position', 'command'])
  })
})
