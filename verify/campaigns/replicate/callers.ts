import { Rejected, Unknown } from 'synod/internal/core'
import { purposefulFailure, type CommandName, type Entry } from './ledger-commands.ts'
import type { Request, Response } from './ledger-history.ts'
import { attemptsUnderShortTimeouts } from './timeouts.ts'
import { pause, type CallingTrial } from './trial.ts'
import { weightedNames } from './weights.ts'

/** One call in this many is slow, if the plan has slow commands. Each stops all others for a while. */
const callsPerSlowCall = 100
/** The errors of a stack overflow that a command has thrown, and of one that it has caught in a SQL statement. */
const overflowMessages = /Maximum call stack size exceeded$|: Stack overflow$|^the stack overflowed inside a statement/

/** Calls one random command after another on this member, until `signal` is aborted. */
export async function keepCalling(trial: CallingTrial, member: string, signal: AbortSignal): Promise<void> {
  const { replicas, history } = trial

  while (!signal.aborted) {
    await pause(trial, 150)
    const request = history.begin(drawCommand(trial))

    if (replicas.choose(4) > 0) await callImpatiently(trial, member, request, {})
    else await callTwice(trial, member, request)
  }
}

function drawCommand({ plan, replicas }: CallingTrial): CommandName {
  if (plan.hasSlowCommands && replicas.choose(callsPerSlowCall) === 0)
    return replicas.choose(2) === 0 ? 'slow' : 'planSlow'

  const mix = weightedNames(plan.commands)
  return mix[replicas.choose(mix.length)] ?? 'append'
}

/** The calls share a key, or are one call of a client. */
async function callTwice(trial: CallingTrial, member: string, request: Request): Promise<void> {
  const { replicas } = trial
  const other = replicas.members[replicas.choose(replicas.members.length)] ?? member
  const client = { id: request.id.replace(' ', '-'), sequence: 1, lowest: 1, since: 0 }
  const options = replicas.choose(3) === 0 ? { client } : { key: request.id }

  const second = pause(trial, 40).then(async () => callImpatiently(trial, other, request, options))
  await Promise.all([callImpatiently(trial, member, request, options), second])
}

/** Aborts some calls. A call of `extra` would otherwise wait for as long as the leader lacks that command. */
async function callImpatiently(trial: CallingTrial, member: string, request: Request, options: object): Promise<void> {
  const abort = new AbortController()
  if (request.name === 'extra' || trial.replicas.choose(4) === 0) void pause(trial, 400).then(() => abort.abort())

  await call(trial, member, request, { ...options, signal: abort.signal })
}

/** A short timeout can make any call fail. But a member that has given up on calls must be able to serve a later one. */
export async function expectSuccess(
  trial: CallingTrial,
  member: string,
  { hasShortTimeouts }: { readonly hasShortTimeouts: boolean },
): Promise<void> {
  const append = async (): Promise<Response> => call(trial, member, trial.history.begin('append'), {})
  const attemptsMax = hasShortTimeouts ? attemptsUnderShortTimeouts : 1

  let response = await append()
  for (let attempts = 1; response.type !== 'outcome' && attempts < attemptsMax; attempts++) {
    await pause(trial, 200)
    response = await append()
  }

  const details = (): string => `a call on ${member} gets ${JSON.stringify(response)}`
  trial.checks.demand('calls succeed after the faults', response.type === 'outcome', details)
}

/** Makes one call, and records its response. */
export async function call(trial: CallingTrial, member: string, request: Request, options: object): Promise<Response> {
  const { calls } = trial.replicas.replica(member)

  const response = await responseTo(calls.command(request.name, { id: request.id }, options, 'member'))
  trial.history.responded(request, response)
  countOverflows(trial, request, response)
  return response
}

function countOverflows({ plan, checks }: CallingTrial, { name }: Request, response: Response): void {
  const hasCaught = name === 'rewrite' && plan.storage === 'collections'
  if (hasCaught && response.type === 'outcome') checks.count('commands that went on after stack overflows')
  if (response.type === 'rejected' && response.code === 'thrown')
    checks.count('commands that a stack overflow rejected')
}

async function responseTo(result: Promise<unknown>): Promise<Response> {
  try {
    return { type: 'outcome', entry: (await result) as Entry }
  } catch (error) {
    if (error instanceof Unknown) return { type: 'unknown', code: error.detail.code }
    if (!(error instanceof Rejected)) throw error

    const { detail } = error
    if (detail.code !== 'thrown' || overflowMessages.test(error.message)) return { type: 'rejected', code: detail.code }

    if (error.message !== purposefulFailure) throw error
    return { type: 'outcome', entry: detail.data as Entry }
  }
}
