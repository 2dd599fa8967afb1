import { expect, test } from 'vitest'
import { Rejected } from '../../core/index.ts'
import type { Replica } from '../replica.ts'
import { querySql } from './operator-sql.ts'

// A real member saves its state so often that a missing save would rarely show. So these tests use a replica with only
// the parts that a query needs.

const request = { sql: 'SELECT 1', limit: 1, timeLimit: 1000 }

/** Returns the replica, and the list of what has happened in it. `failureAfterQuery` is why it then refuses reads. */
function recordingReplica(failureAfterQuery?: Rejected): { replica: Replica; steps: string[] } {
  const steps: string[] = []
  const storage = { querySaved: async () => steps.push('query') }
  const linearizable = async (take: () => unknown): Promise<object> => {
    steps.push('caught up')
    return { taken: take() }
  }

  const replica = {
    machine: { state: { storage }, saveNow: () => steps.push('save') },
    reads: { linearizable, untilLocal: async () => failureAfterQuery },
    local: {},
  }
  return { replica: replica as unknown as Replica, steps }
}

test('a query runs once the member has caught up and saved its state', async () => {
  const { replica, steps } = recordingReplica()

  await querySql(replica, request, new AbortController().signal)

  expect(steps).toEqual(['caught up', 'save', 'query'])
})

test('the result is withheld if the member has stopped serving during the query', async () => {
  const { replica } = recordingReplica(new Rejected('the state is disputed', { code: 'no-leader' }))

  await expect(querySql(replica, request, new AbortController().signal)).rejects.toThrow('the state is disputed')
})
