import { isDeepStrictEqual } from 'node:util'
import { withUsualTimeout } from '../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { expectSuccess, keepCalling } from './callers.ts'
import type { Entry } from './ledger-commands.ts'
import { reader } from './ledger-machines.ts'
import { backUpAndRestore, checkNotesOf, firstPosition, keepBackingUp } from './observers.ts'
import { keepCheckingNotes, keepReading, subscribe } from './observers.ts'
import { operate } from './operator.ts'
import { checkSlowCommands } from './slow-commands.ts'
import { outlastTimeouts } from './outages.ts'
import { areAmple } from './timeouts.ts'
import { ignoreFailure, type Trial } from './trial.ts'

const defaultCallersPerMember = { 3: 3, 5: 2 }
/** How long the cluster may take to finish its timers, events and effects once the faults have ended. */
const settlingMs = 20_000

/**
 * Callers on all members append to a ledger, while an operator deploys new builds and moves the leader. The simulator
 * adds its own crashes, pauses and network faults. Everything that anybody has seen is then compared with the ledger.
 */
export async function playScenario(trial: Trial): Promise<void> {
  const { replicas, builds } = trial
  for (const member of replicas.members) replicas.deploy(member, builds.next(0))
  const position = await firstPosition(trial)

  const subscription = new AbortController()
  const runUnderLoad = async (): Promise<void> => {
    await loadWithFaults(trial)
    await checkAfterFaults(trial)
    subscription.abort()
  }
  await Promise.all([subscribe(trial, position, subscription.signal), runUnderLoad()])
}

async function loadWithFaults(trial: Trial): Promise<void> {
  const { plan, replicas } = trial
  const { callersPerMember = defaultCallersPerMember[plan.members] } = plan
  const load = new AbortController()

  const outages = areAmple(plan.timeouts) ? undefined : outlastTimeouts(trial, plan.timeouts, load.signal)
  const operateAndHeal = async (): Promise<void> => {
    await operate(trial)
    load.abort()
    await outages
    await replicas.heal()
  }
  const callers = replicas.members.flatMap((member) =>
    Array.from({ length: callersPerMember }, async () => keepCalling(trial, member, load.signal)),
  )
  const observers = [keepReading, keepCheckingNotes, keepBackingUp].map(async (observe) => observe(trial, load.signal))
  await Promise.all([operateAndHeal(), ...observers, ...callers])
}

async function checkAfterFaults(trial: Trial): Promise<void> {
  const { plan, replicas, builds, history, checks } = trial
  const hasShortTimeouts = !areAmple(plan.timeouts)

  builds.refusesSomeInputs = false
  for (const member of replicas.members) await expectSuccess(trial, member, { hasShortTimeouts })

  if (plan.hasSlowCommands) {
    await settledLedger(trial)
    await checkSlowCommands(trial)
  }

  await withUsualTimeout(replicas, async () => backUpAndRestore(trial))
  const ledger = await settledLedger(trial)
  history.check(ledger)

  for (const member of replicas.members) {
    const own = await ledgerOf(trial, member)
    const isSame = isDeepStrictEqual(own, ledger)
    checks.demand('all members keep running, with the same state', isSame, () => `${member} has another ledger`)
    await checkNotesOf(trial, replicas.replica(member))
  }
}

/** By default, it reads on a random member. */
async function ledgerOf({ replicas }: Trial, member?: string): Promise<readonly Entry[]> {
  return withUsualTimeout(replicas, async () => replicas.replica(member).read(reader.entriesOf))
}

/** Returns the ledger once it has stopped growing, and its events and effects have arrived. */
async function settledLedger(trial: Trial): Promise<readonly Entry[]> {
  const { replicas, history } = trial
  let ledger: readonly Entry[] = []

  for (let waited = 0; waited < settlingMs; waited += 1000) {
    await retryFailedTimers(trial)
    await replicas.sleep(1000)

    const lengthBefore = ledger.length
    ledger = await ledgerOf(trial)
    const hasEffects = replicas.replica().metrics().waitingEffects > 0
    if (ledger.length === lengthBefore && history.events.length >= ledger.length && !hasEffects) break
  }
  return ledger
}

/** A timer may fail only because three leaders in a row were lost with it. */
async function retryFailedTimers(trial: Trial): Promise<void> {
  const { replicas, checks } = trial
  const failed = await withUsualTimeout(replicas, async () => replicas.replica().failedTimers())
  if (failed.length === 0) return

  for (const timer of failed) {
    const text = JSON.stringify(timer)
    checks.demand('a timer fires if its command was applied', text.includes('leaders were lost'), () => text)
  }

  // Even without faults, two slow messages exceed the simulated members' short patience with an operation.
  const retried = await replicas
    .replica()
    .retryTimers(failed.map(({ name }) => name))
    .catch(ignoreFailure)
  if (retried === undefined) await retryFailedTimers(trial)
}
