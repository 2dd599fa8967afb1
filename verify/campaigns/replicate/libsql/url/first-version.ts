/**
 * A client of the protocol's version 1, which has no streams. Like Django, it sends a transaction as steps without
 * conditions, and learns its outcome from the status alone.
 *
 * @module
 */
import { chooseFrom } from '../caller.ts'
import type { Outcome } from '../history.ts'
import { appendAtOnce, incrementCounter, type Action } from '../ledger.ts'
import type { ClientParts } from './client.ts'
import { tokens, type HttpRequest, type HttpResponse } from './server.ts'

const writesPerFault = 20
const failingStatement = 'INSERT INTO counter VALUES (1, 0)'

export async function writeInFirstVersion({ trial, balancer }: ClientParts): Promise<void> {
  const id = trial.newId('version 1')
  const action = chooseFrom<Action>(trial.replicas, ['append', 'increment', 'discard'])
  const began = trial.now()

  const member = chooseFrom(trial.replicas, trial.replicas.members)
  const responding = balancer.send(requestFor(id, action), { isRepeatable: false, burst: { members: [member] } })

  // Only a fault in the middle of a write makes its outcome unknown.
  await trial.replicas.sleep(trial.replicas.choose(3))
  trial.aimedFaults.mayStrike(member, writesPerFault)
  const response = await responding

  const isExpected = response?.status === (action === 'discard' ? 400 : 200)
  const details = (): string => JSON.stringify({ id, action, response })
  trial.checks.demand('without faults, no statement at the URL fails', isExpected || balancer.hasFaults, details)

  const call = { id, client: id, kind: 'write at the URL', began, ended: trial.now() }
  trial.record({ ...call, outcome: outcomeOf(response), before: [], after: [] })
  trial.checks.count('URL: writes of version 1')
}

/** The transaction for the action `discard` has a statement that fails. */
function requestFor(id: string, action: Action): HttpRequest {
  const headers = { host: 'localhost', authorization: `Bearer ${tokens.write}` }
  const stmt = { sql: appendAtOnce, args: [id, action].map((value) => ({ type: 'text', value })) }
  if (action === 'append') return { endpoint: 'execute', headers, body: Buffer.from(JSON.stringify({ stmt })) }

  const other = action === 'increment' ? incrementCounter : failingStatement
  const steps = [{ sql: 'BEGIN' }, { sql: other }, stmt, { sql: 'COMMIT' }].map((step) => ({ stmt: step }))
  return { endpoint: 'batch', headers, body: Buffer.from(JSON.stringify({ batch: { steps } })) }
}

function outcomeOf(response: HttpResponse | undefined): Outcome {
  if (response === undefined || response.status >= 500) return 'unknown'
  return response.status === 200 ? 'committed' : 'rejected'
}
