/**
 * Checks that no read at the URL waits for a writer. A transaction awaits queries of every form, while writes wait for its
 * lock and hold all the memory that they can get. If a query waits for one of them, the transaction reaches its time limit.
 *
 * @module
 */
import { chooseFrom } from '../caller.ts'
import type { LibsqlTrial } from '../trial.ts'
import { Balancer } from './balancer.ts'
import type { UrlPlan } from './plan.ts'
import { tokens } from './server.ts'
import { rollback, type Statement } from './statements.ts'
import { failuresIn } from './stream-model.ts'
import { messageJson, parseResponse, type Request, type Response, type Step } from './wire.ts'

/** With these, every message needs a share, and none fits beside another. */
const scarceMemory = { budgetBytes: 1000, smallMessageBytes: 0 }
/** By then, the writes have reached their member. */
const arrivalMs = 10

const query: Statement = { sql: 'SELECT count(*), zeroblob(8000) FROM guarded', meaning: { type: 'read' } }
const write: Statement = { sql: 'UPDATE guarded SET note = 0 RETURNING zeroblob(8000)', meaning: { type: 'update' } }
const begin: Statement = { sql: 'BEGIN', meaning: { type: 'begin' } }
const commit: Statement = { sql: 'COMMIT', meaning: { type: 'commit' } }
const close: Request = { type: 'close' }

/** Each has the messages of one stream. */
type Conversation = readonly (readonly Request[])[]

const readers: readonly Conversation[] = [
  [[execute(query), execute(query), close]],
  [[atomicBatchOf(query), close]],
  [[{ type: 'describe', statement: write }, close]],
  [[store(query)], [execute({ ...query, storedAs: 1 }), close]],
  [[execute({ ...begin, sql: 'BEGIN READONLY' })], [execute(query), execute(commit), close]],
]

const writers: readonly Conversation[] = [
  [[execute(write), close]],
  [[execute(query), execute(write), close]],
  [[atomicBatchOf(query, write), close]],
  [[execute(begin), execute(query), execute(commit), close]],
  [[{ type: 'sequence', script: [query] }, close]],
  [[store(write)], [execute({ ...write, storedAs: 1 }), close]],
]

export async function checkReadsBesideWriters(
  trial: LibsqlTrial,
  plan: UrlPlan,
  fail: (error: unknown) => void,
): Promise<void> {
  const { replicas, checks } = trial
  const pacingLimits = { ...plan.pacingLimits, ...scarceMemory }
  const balancer = new Balancer({ trial, plan: { ...plan, pacingLimits }, hasFaults: false, fail })

  const holder = new Client(balancer, chooseFrom(replicas, replicas.members))
  await holder.converse([[execute(begin), execute(write)]])

  const member = chooseFrom(replicas, replicas.members)
  const others: Client[] = []
  const start = async (conversation: Conversation): Promise<void> => {
    const client = new Client(balancer, member)
    others.push(client)
    await client.converse(conversation)
  }

  const writing = Promise.all(writers.map(start))
  await replicas.sleep(arrivalMs)
  await Promise.all(readers.map(start))

  await holder.converse([[execute(commit), close]])
  checks.demand('no read at the URL waits for a writer', holder.errors.length === 0, () => holder.errors.join('\n'))
  checks.count('URL: reads beside waiting writers')

  await writing
  const errors = others.flatMap((client) => client.errors)
  checks.demand('without faults, no statement at the URL fails', errors.length === 0, () => errors.join('\n'))
  balancer.close()
}

/** The client of one stream, which sends all its messages to one member. */
class Client {
  readonly errors: string[] = []
  private readonly balancer: Balancer
  private readonly member: string
  private baton: Response['baton'] = null

  constructor(balancer: Balancer, member: string) {
    this.balancer = balancer
    this.member = member
  }

  async converse(conversation: Conversation): Promise<void> {
    const endpoint = 'pipeline'
    const headers = { host: 'localhost', authorization: `Bearer ${tokens.write}` }
    const delivery = { isRepeatable: false, burst: { members: [this.member] } }

    for (const requests of conversation) {
      const body = Buffer.from(JSON.stringify(messageJson({ endpoint, requests }, this.baton)))
      const response = await this.balancer.send({ endpoint, headers, body }, delivery)
      if (response?.status !== 200) return void this.errors.push(response?.body ?? 'there was no response')

      const { baton, replies } = parseResponse(endpoint, response.body)
      this.baton = baton
      this.errors.push(...replies.flatMap(failuresIn).map(({ message }) => message))
    }
  }
}

function execute(statement: Statement): Request {
  return { type: 'execute', statement }
}

function store(statement: Statement): Request {
  return { type: 'store_sql', id: 1, statement }
}

function atomicBatchOf(...body: readonly Statement[]): Request {
  const steps = [...body, commit].map((statement, at): Step => ({ statement, condition: { type: 'ok', step: at } }))
  const undo: Step = { statement: rollback, condition: { type: 'not', cond: { type: 'ok', step: steps.length } } }
  return { type: 'batch', steps: [{ statement: begin }, ...steps, undo] }
}
