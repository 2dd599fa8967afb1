import { expect, test } from 'vitest'
import { collections, table, type CommandContext } from '../../machine/index.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: a scenario can sleep for weeks, with timers and retries at the right times, and one that hangs fails early.
// Method: each timer records how late it has fired. The simulation must skip idle time, or these scenarios would reach
// its time limit.

const minute = 60_000
const day = 1440 * minute
const calm = { seeds: 1, disturbances: false }

/** The input of the command `remind`, which schedules itself `times` more times, each after `every` ms. */
interface Reminder {
  readonly every: number
  readonly times: number
  /** When the timer that runs this command should have fired. It is missing in the scenario's own call. */
  readonly due?: number
}

const machine = collections(
  { delays: table<number, number>() },
  {
    execution: 'all',
    commands: {
      remind({ delays }, { every, times, due }: Reminder, { now, schedule, emit }) {
        if (due !== undefined) delays.set(delays.size, now - due)
        if (times > 0) schedule('reminder', now + every, ['remind', { every, times: times - 1, due: now + every }])
        else emit('done')
      },
      send: (_, to: string, { effect }: CommandContext<string>) => effect(to),
    },
    queries: { delays: ({ delays }) => Array.from(delays, ([, delay]) => delay) },
  },
)

// `replicas.replica()` without a name picks any running member, and `heal()` ends the faults and starts every member.
test.each([{ ...calm, members: ['a'] }, { ...calm, engine: 'multi-paxos' } as const, { seeds: 1, disturbances: true }])(
  'a weekly timer fires on time for a month: %j',
  async (setting) => {
    await simulateReplicas({ machine, ...setting }, async (replicas) => {
      const set = async (): Promise<unknown> =>
        replicas.replica().commands.remind({ every: 7 * day, times: 9 }, { key: 'k' })
      // Under faults the call may fail, and its key makes the repetition safe.
      await set().catch(set)

      await replicas.sleep(30 * day)

      await replicas.heal()
      const delays = await replicas.replica().queries.delays()
      // The timer has fired on days 7, 14, 21 and 28.
      expect(delays).toHaveLength(4)
      const delayMaxMs = setting.disturbances ? 20_000 : 1000
      expect(Math.max(...delays)).toBeLessThan(delayMaxMs)
    })
  },
)

test('a scenario can await the event of a distant timer, while one member is down and one clock is wrong', async () => {
  await simulateReplicas({ machine, ...calm }, async (replicas) => {
    replicas.skewClock('c', day)
    await replicas.replica('a').commands.remind({ every: 7 * day, times: 1 })
    replicas.crash('c')

    // Wait for the first event, which the last reminder emits.
    for await (const _ of replicas.replica('a').subscribe()) break

    const delays = await replicas.replica('a').queries.delays()
    expect(delays).toHaveLength(1)
    expect(delays[0]).toBeLessThan(2000)
  })
})

test('time passes without a quorum, and the timer fires once it is back', async () => {
  await simulateReplicas({ machine, ...calm }, async (replicas) => {
    await replicas.replica('a').commands.remind({ every: day, times: 1 })
    for (const member of ['b', 'c']) replicas.crash(member)

    await replicas.sleep(3 * day)
    await replicas.heal()
    await replicas.sleep(2000)

    // The timer was due after one day, and fires after three.
    const [delay = 0] = await replicas.replica().queries.delays()
    expect(Math.round(delay / minute)).toBe((2 * day) / minute)
  })
})

test('a failing effect is retried every minute during a long sleep', async () => {
  let attempts = 0
  const perform = (): void => {
    attempts++
    throw new Error('the mail server is down')
  }

  await simulateReplicas({ machine, perform, ...calm, members: ['a'] }, async (replicas) => {
    await replicas.replica().commands.send('ada')
    await replicas.sleep(60.5 * minute)
  })

  // The pause doubles at first, so the first seven attempts are at 0, 1, 3, 7, 15, 31 and 63 seconds. After that there
  // is one each minute, and 59 of those fit into the rest of the 60.5 minutes.
  expect(attempts).toBe(7 + 59)
})

test('a scenario that awaits something else fails once the cluster is idle', async () => {
  const simulation = simulateReplicas({ machine, seeds: 1 }, async () => new Promise(() => undefined))

  await expect(simulation).rejects.toThrow('the scenario hangs: it is not in sleep(), and the cluster has nothing more')
})

test('a recurring timer does not hide a scenario that hangs', async () => {
  // The hang is noticed after a minute of busy time. A slow command fills that minute with few firings.
  let block = (_milliseconds: number): void => {}
  const slowMachine = collections(
    { unused: table() },
    {
      execution: 'all',
      commands: {
        repeatDaily(_, __: null, { now, schedule }) {
          block(200)
          schedule('daily', now + day, ['repeatDaily', null])
        },
      },
    },
  )

  const simulation = simulateReplicas({ machine: slowMachine, ...calm, members: ['a'] }, async (replicas) => {
    block = (milliseconds) => replicas.block(milliseconds)
    await replicas.replica().commands.repeatDaily(null)
    await new Promise(() => undefined)
  })

  await expect(simulation).rejects.toThrow('the scenario hangs: it is not in sleep(), and has long made no call')
})

test('a scenario that polls forever fails', async () => {
  const simulation = simulateReplicas({ machine, ...calm, members: ['a'] }, async (replicas) => {
    for (;;) await replicas.sleep(1000)
  })

  await expect(simulation).rejects.toThrow('seems to poll for something that will not happen')
})
