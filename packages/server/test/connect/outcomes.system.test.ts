import { createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type MachineClient } from 'synod'
import { expect, test } from 'vitest'
import { rejected, unknown, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a client retries when that is safe, and never confuses "rejected" with "unknown". Method: a mock member that
// follows a script, in simulated time.
// A call is `rejected(code)` if it was certainly not applied, and `unknown(code)` if it may have been.

/** The JSON object at the start of a line of the client protocol. */
type Head = Readonly<Record<string, unknown>>

/**
 * Runs `scenario` against a mock member. Each attempt of a call consumes the next step:
 * - `ok`: respond with the result 7.
 * - `drop`: close the connection.
 * - `hold`: never respond, but keep the connection alive. This is the default once the steps have run out.
 * - `slow`: be silent for 15 seconds, and then respond with 7.
 * - `freeze`: be silent on this connection for good.
 * - Anything else: reject the call with that code.
 *
 * `attempts` collects the calls that the mock receives, and `timeout` is the client's. `statusAfter` overrides fields
 * of the welcome message, given the number of attempts so far.
 */
async function withScriptedMember(
  steps: readonly string[],
  scenario: (client: MachineClient<typeof machine>, attempts: readonly Head[]) => Promise<void>,
  timeout = 1000,
  statusAfter: (attempts: number) => Head = () => ({}),
): Promise<void> {
  // `withLedger` supplies the simulated clock and network. No real member is started.
  const noMembers = ''
  await withLedger(noMembers, async () => {
    const attempts: Head[] = []
    const welcome = { type: 'welcome', cluster: 'c', electionTimeout: 1000, member: 'a', leader: 'a', addresses: {} }

    createServer((socket) => {
      const send = (...parts: unknown[]): unknown =>
        socket.write(`${parts.map((part) => JSON.stringify(part)).join('\t')}\n`)

      let isSilent = false
      const receive = (line: string): void => {
        if (isSilent) return

        const head = JSON.parse(line.split('\t')[0] ?? '') as Head
        const { type, id } = head
        // Members tell their clients how many commands they have applied. The mock reports its number of attempts.
        if (type === 'hello') {
          send({ ...welcome, ...statusAfter(attempts.length), commands: attempts.length })
          return
        }

        const isAttempt = type !== 'ping' && type !== 'cancel'
        if (isAttempt) attempts.push(head)
        send({ type: 'alive', commands: attempts.length })
        if (!isAttempt) return

        const step = steps[attempts.length - 1] ?? 'hold'
        isSilent = step === 'slow' || step === 'freeze'
        if (step === 'hold' || step === 'freeze') return

        if (step === 'slow') setTimeout(() => send({ type: 'result', id }, 7), 15_000)
        else if (step === 'drop') socket.destroy()
        else if (step === 'ok') send({ type: 'result', id }, 7)
        else send({ type: 'error', id }, { name: 'Rejected', message: step, detail: { code: step } })
      }
      createInterface(socket)
        .on('line', receive)
        .on('error', () => socket.destroy())
    }).listen(8000)

    await scenario(connect<typeof machine>(['localhost:8000'], { timeout }), attempts)
  })
}

// Each case is the script, and the command's outcome. After a `drop`, the first attempt may have been applied, so only
// `thrown`, which is the outcome of applying the command, can still make it certain.
test.each([
  [['invalid'], rejected('invalid')],
  [['overloaded', 'invalid'], rejected('invalid')],
  [['drop', 'thrown'], rejected('thrown')],
  [['drop', 'invalid'], unknown('disconnected')],
  [['drop', 'overloaded', 'undeclared'], unknown('disconnected')],
  [['drop', 'expired', 'ok'], unknown('forgotten')],
  [['hold'], unknown('timeout')],
])('a command is rejected only if no attempt can be applied: %j', async (steps, failure) => {
  await withScriptedMember(steps, async ({ commands }) => {
    await expect(commands.add('')).rejects.toMatchObject(failure)
  })
})

// A call may itself be what blocks or crashes the members, so the client limits its repetitions. While two silent
// members have the call, the client waits, until it closes their connections. It gives up after losing five.
const fiveDrops = Array.from({ length: 5 }, () => 'drop')
// Two attempts can be open at once, so the sixth is sent before the fifth connection is lost.
const sixFreezes = Array.from({ length: 6 }, () => 'freeze')

// `command` and `query` are the outcomes of each kind of call. A query changes nothing, so its outcome is never
// unknown.
test.each([
  { steps: ['slow', 'slow'], timeout: 30_000, command: 7, query: 7 },
  { steps: ['slow', 'hold'], timeout: 30_000, command: 7, query: 7 },
  { steps: ['freeze', 'ok'], timeout: 3000, command: 7, query: 7 },
  { steps: ['freeze', 'invalid'], timeout: 3000, command: unknown('disconnected'), query: rejected('invalid') },
  { steps: ['freeze', 'freeze'], timeout: 30_000, command: unknown('disconnected'), query: rejected('unreachable') },
  { steps: ['freeze', 'freeze', 'ok'], timeout: Infinity, command: 7, query: 7 },
  { steps: sixFreezes, timeout: Infinity, command: unknown('disconnected'), query: rejected('unreachable') },
  { steps: fiveDrops, timeout: Infinity, command: unknown('disconnected'), query: rejected('unreachable') },
])(
  'a call that silences or crashes members is repeated within bounds: $steps',
  async ({ steps, timeout, ...expected }) => {
    for (const kind of ['command', 'query'] as const) {
      const scenario: Parameters<typeof withScriptedMember>[1] = async ({ commands, queries }, attempts) => {
        const call = kind === 'command' ? commands.add('') : queries.echo()
        const outcome = await call.catch((error: unknown) => error)

        expect({ outcome }).toMatchObject({ outcome: expected[kind] })
        expect(attempts).toHaveLength(steps.length)
      }
      // The extra `ok` would let the call succeed if the client made one attempt too many.
      await withScriptedMember([...steps, 'ok'], scenario, timeout)
    }
  },
)

// `leaders` names the leader before each attempt. With `runsOnLeader`, only the leader runs a command, so a command
// after which two different leaders have disappeared may be what crashes them.
test.each([
  { leaders: 'abc', attempts: 2, outcome: unknown('abandoned') },
  { leaders: 'aaa', attempts: 3, outcome: 7 },
])('a command is not sent again once two leaders were lost that run it alone: $leaders', async (expected) => {
  const statusAfter = (attempts: number): Head => {
    const leader = expected.leaders[attempts]
    return { member: leader, leader, runsOnLeader: true }
  }

  const scenario: Parameters<typeof withScriptedMember>[1] = async ({ commands }, attempts) => {
    const outcome = await commands.add('').catch((error: unknown) => error)

    expect({ outcome, attempts: attempts.length }).toMatchObject({
      outcome: expected.outcome,
      attempts: expected.attempts,
    })
  }
  await withScriptedMember(['drop', 'drop', 'ok'], scenario, 30_000, statusAfter)
})

test('a command in doubt is repeated with the same numbers', async () => {
  await withScriptedMember(['expired', 'drop', 'no-leader', 'ok'], async ({ commands }, attempts) => {
    expect(await commands.add('')).toBe(7)
    // Each attempt has `since`, a count of applied commands before which no attempt was applied. After the rejection
    // `expired`, the client renews that count. After the `drop`, an attempt may have been applied, so the count stays.
    expect(attempts).toMatchObject([0, 1, 1, 1].map((since) => ({ sequence: 1, since })))
  })
})

test('the members keep an outcome for as long as its caller waits', async () => {
  await withScriptedMember(['hold', 'ok', 'ok', 'ok'], async ({ commands }, attempts) => {
    const held = commands.add('')
    await commands.add('')
    await commands.add('')
    await expect(held).rejects.toThrow('timed out')
    await commands.add('')

    // `lowest` is the sequence number of the oldest command whose caller still waits.
    expect(attempts.map(({ lowest }) => lowest)).toEqual([1, 1, 1, 4])
  })
})

test('an abort or a close leaves only the commands that were sent in doubt', async () => {
  await withScriptedMember([], async (client, attempts) => {
    const { commands, queries } = client

    await expect(commands.add('', { signal: AbortSignal.abort() })).rejects.toMatchObject(rejected('aborted'))
    await expect(commands.add('', { signal: AbortSignal.timeout(100) })).rejects.toMatchObject(unknown('aborted'))
    await expect(queries.text(1, { signal: AbortSignal.timeout(100) })).rejects.toMatchObject(rejected('aborted'))

    // At most 1,024 calls are in flight, so the last of these is never sent.
    const calls = Array.from({ length: 1025 }, async () => commands.add('').catch((error: unknown) => error))
    await sleep(100)
    await client.close()

    // The first two attempts were the calls that were aborted after 100 ms.
    expect(attempts).toHaveLength(2 + 1024)
    expect(await Promise.all(calls.slice(-2))).toMatchObject([unknown('stopping'), rejected('stopping')])
    await expect(queries.all()).rejects.toMatchObject(rejected('stopping'))
  })
})

test('a command waits until an earlier subscription has its position', async () => {
  await withScriptedMember(['overloaded', 'ok', 'ok'], async (client, attempts) => {
    // A subscription first asks for its starting position among the events. Here, it has to ask twice.
    client.subscribe()
    await client.commands.add('')
    expect(attempts.map(({ type }) => type)).toEqual(['position', 'position', 'command'])
  })
})
