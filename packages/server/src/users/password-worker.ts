import { parentPort } from 'node:worker_threads'
import { runPasswordTask } from './password-task.ts'
import type { PasswordTask } from './password-threads.ts'

// Passwords are hashed in this thread, so that bcrypt does not block the member's event loop.

// The empty list says that no buffers are transferred with the answer.
parentPort?.on('message', (task: PasswordTask) => parentPort?.postMessage(runPasswordTask(task), []))
