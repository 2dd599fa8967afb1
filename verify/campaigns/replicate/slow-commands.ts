import { call } from './callers.ts'
import type { Guarantee } from './guarantees.ts'
import { timerIdOf } from './ledger-commands.ts'
import { pause, type Trial } from './trial.ts'

const guarantee: Guarantee = 'without faults, slow commands and timers are applied'
/** Far more than a slow timer needs, even if it blocks two leaders. */
const timerMsMax = 20_000

/**
 * Demands that a slow command and a slow timer are applied. Small commands change the state meanwhile, which voids the
 * run of a leader that is replaced while it is blocked. Call this after the faults, which may make a call fail.
 */
export async function checkSlowCommands(trial: Trial): Promise<void> {
  const load = new AbortController()
  const checkBoth = async (): Promise<void> => {
    // A member remembers that a command was slow, so only the first of the two surprises the cluster.
    const steps = trial.replicas.choose(2) === 0 ? [checkSlowCall, checkSlowTimer] : [checkSlowTimer, checkSlowCall]
    for (const step of steps) {
      await step(trial)
      trial.checks.count('slow commands and timers that were applied')
    }
    load.abort()
  }

  const callers = trial.replicas.members.map(async (member) => keepAppending(trial, member, load.signal))
  await Promise.all([checkBoth(), ...callers])
}

async function keepAppending(trial: Trial, member: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(trial, 300)
    await call(trial, member, trial.history.begin('append'), {})
  }
}

async function checkSlowCall(trial: Trial): Promise<void> {
  await expectOutcome(trial, 'slow')
}

async function checkSlowTimer(trial: Trial): Promise<void> {
  const { replicas, history, checks } = trial
  const id = timerIdOf(await expectOutcome(trial, 'planSlow'))

  const hasFired = (): boolean => history.events.some((entry) => entry.id === id)
  const deadline = replicas.now + timerMsMax
  while (!hasFired() && replicas.now < deadline) {
    await replicas.sleep(200)
    const failed = await replicas.replica().failedTimers()
    const timer = failed.find(({ name }) => name === id)
    checks.demand(guarantee, timer === undefined, () => `a slow timer has failed: ${JSON.stringify(timer)}`)
  }
  checks.demand(guarantee, hasFired(), () => `${id} has not fired`)
}

/** Calls the command on a random member, and returns the ID of the request. */
async function expectOutcome(trial: Trial, name: 'slow' | 'planSlow'): Promise<string> {
  const { replicas, history, checks } = trial
  const member = replicas.members[replicas.choose(replicas.members.length)] ?? ''
  const request = history.begin(name)

  trial.noteFault(member, `calls ${request.id}`)
  const response = await call(trial, member, request, {})
  checks.demand(guarantee, response.type === 'outcome', () => `${request.id} gets ${JSON.stringify(response)}`)
  return request.id
}
