import assert from 'node:assert/strict'
import { Mastra } from '@mastra/core/mastra'
import { createStep, createWorkflow } from '@mastra/core/workflows'
import { LibSQLStore } from '@mastra/libsql'
import { z } from 'zod'
import { column, type Scenario, type Surroundings } from '../scenario.ts'

const order = z.object({ item: z.string() })
const schemas = { inputSchema: order, outputSchema: order }

async function open({ client, killLeader }: Surroundings) {
  // Mastra runs no code of ours in its transactions, so the leader dies between two of a workflow's writes.
  const approve = createStep({
    id: 'approve',
    ...schemas,
    resumeSchema: order,
    async execute({ resumeData, suspend }) {
      if (resumeData !== undefined) return resumeData

      await killLeader()
      return suspend({})
    },
  })
  const purchase = createWorkflow({ id: 'purchase', ...schemas })
    .then(approve)
    .commit()

  const storage = new LibSQLStore({ id: 'app', client, disableInit: true })
  const mastra = new Mastra({ storage, workflows: { purchase } })
  const memory = await storage.getStore('memory')
  assert.ok(memory !== undefined)

  return { workflow: mastra.getWorkflow('purchase'), memory }
}

export const scenario: Scenario<Awaited<ReturnType<typeof open>>> = {
  migrate: async (client) => new LibSQLStore({ id: 'app', client }).init(),

  open,

  steps: {
    async 'a workflow survives the death of the leader, and resumes from its stored state'({ workflow }) {
      const run = await workflow.createRun()
      const started = await run.start({ inputData: { item: 'tea' } })
      assert.equal(started.status, 'suspended')

      await run.resume({ step: 'approve', resumeData: { item: 'coffee' } })

      const stored = await workflow.getWorkflowRunById(run.runId)
      assert.equal(stored?.status, 'success')
      assert.deepEqual(stored.result, { item: 'coffee' })
    },

    async 'concurrent messages all join their thread'({ memory }, { concurrently }) {
      const createdAt = new Date()
      await memory.saveThread({
        thread: { id: 'chat', resourceId: 'ada', title: 'Chat', createdAt, updatedAt: createdAt },
      })

      const count = await concurrently(async (index) => {
        const content = { format: 2 as const, parts: [{ type: 'text' as const, text: 'Hello' }] }
        const message = { id: `message-${index}`, threadId: 'chat', resourceId: 'ada', createdAt, content }
        await memory.saveMessages({ messages: [{ ...message, role: 'user' }] })
      })

      const { messages } = await memory.listMessages({ threadId: 'chat' })
      assert.equal(messages.length, count)
    },

    async 'a deleted message is gone, and the others remain'({ memory }, { client }) {
      const before = await column(client, 'SELECT id FROM mastra_messages ORDER BY id')

      await memory.deleteMessages(['message-0'])

      assert.equal(before[0], 'message-0')
      assert.deepEqual(await column(client, 'SELECT id FROM mastra_messages ORDER BY id'), before.slice(1))
    },
  },
}
