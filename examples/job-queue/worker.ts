import { queue } from './queue.ts'

/** The subscription begins exactly at the state that the query saw, so no job is missed. */
async function untilWork(): Promise<void> {
  const { hasWork, position } = await queue.queries.peek()
  if (hasWork) return

  // Wait for the first event.
  for await (const _ of queue.subscribe({ after: position })) break
}

for (;;) {
  await untilWork()
  const job = await queue.commands.take({ leaseMs: 10_000 })
  // Another worker may have been faster.
  if (job === undefined) continue

  const { id, task, attempt } = job
  console.log(`running job ${id}: ${task}`)
  const wasInTime = await queue.commands.finish({ id, attempt })
  if (!wasInTime) console.log(`job ${id} took too long, and will run again`)
}
