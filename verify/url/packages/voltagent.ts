import assert from 'node:assert/strict'
import { column, type Scenario } from '../scenario.ts'

// Only the storage adapters run. VoltAgent reports to its makers only from an agent that has their keys.

// Outside production, it downloads a list of models as it loads. Payload's scenario needs the variable unset again.
process.env['NODE_ENV'] = 'production'
const { LibSQLMemoryAdapter, LibSQLObservabilityAdapter, LibSQLVectorAdapter } = await import('@voltagent/libsql')
delete process.env['NODE_ENV']

export const scenario: Scenario = async (site, check) => {
  const options = { url: site.url, authToken: site.authToken }
  const memory = new LibSQLMemoryAdapter(options)
  const vectors = new LibSQLVectorAdapter(options)
  const traces = new LibSQLObservabilityAdapter(options)

  await check('a conversation keeps its messages', async () => {
    await memory.createConversation({ id: 'chat', resourceId: 'agent', userId: 'ada', title: 'Hello', metadata: {} })
    await memory.addMessages([{ id: 'first', role: 'user', parts: [{ type: 'text', text: 'Hi' }] }], 'ada', 'chat')

    const [message] = await memory.getMessages('ada', 'chat')

    assert.deepEqual(message?.parts, [{ type: 'text', text: 'Hi' }])
  })

  await check('another replica migrates again, and sees the working memory', async () => {
    const place = { scope: 'user', userId: 'ada' } as const
    await memory.setWorkingMemory({ ...place, content: 'likes engines' })

    const other = new LibSQLMemoryAdapter(options)

    assert.equal(await other.getWorkingMemory(place), 'likes engines')
  })

  await check('a conversation is deleted', async () => {
    await memory.deleteConversation('chat')

    assert.deepEqual(await column(site, 'SELECT id FROM voltagent_memory_conversations'), [])
  })

  await check('a search finds the nearest vector', async () => {
    await vectors.storeBatch([
      { id: 'north', vector: [0, 1] },
      { id: 'east', vector: [1, 0] },
    ])

    const [nearest] = await vectors.search([0.9, 0.1], { limit: 1 })

    assert.equal(nearest?.id, 'east')
  })

  await check('a log record is found by its trace', async () => {
    await traces.saveLogRecord({ spanContext: { traceId: 'trace' }, body: 'started' })

    const [record] = await traces.getLogsByTraceId('trace')

    assert.equal(record?.body, 'started')
  })
}
