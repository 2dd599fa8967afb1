import { expect, onTestFinished, test, vi } from 'vitest'
import { ThreadDied } from '../../simulation/task-thread.ts'
import { Thread } from './thread.ts'

// Goal: a slow thread is waited for, and a hung one is not. Method: programs that do or do not produce events, and a
// fake clock.

const timeout = 500

/** Starts a thread that runs the code `onTask` for each task. That code can use `beats` and `signals`. */
function threadOf(onTask: string, signals = new Int32Array(new SharedArrayBuffer(8))): Thread {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())

  const program = `
    import { parentPort, workerData } from 'node:worker_threads'
    const { beats, signals } = workerData
    parentPort.on('message', () => { ${onTask} })`
  const data = { protocol: 'none', scenario: {}, signals }
  const thread = new Thread(new URL(`data:text/javascript,${encodeURIComponent(program)}`), data, timeout)
  onTestFinished(async () => thread.stop())
  return thread
}

test('a thread that produces events may run longer than the timeout', async () => {
  // The first signal requests a heartbeat, and the thread resets it afterwards. The second requests the reply.
  const signals = new Int32Array(new SharedArrayBuffer(8))
  const thread = threadOf(
    `while (Atomics.load(signals, 1) === 0) if (Atomics.load(signals, 0) === 1) {
       Atomics.add(beats, 0, 1)
       Atomics.store(signals, 0, 0)
       Atomics.notify(signals, 0)
     }
     parentPort.postMessage({ type: 'ran', result: 'a reply' })
     parentPort.close()`,
    signals,
  )

  const reply = thread.run(1, false)
  // Let three timeouts pass, with a heartbeat in each half of one.
  for (let waited = 0; waited < 3 * timeout; waited += timeout / 2) {
    Atomics.store(signals, 0, 1)
    // A thread that was terminated too early would never reset the signal.
    await Promise.race([Atomics.waitAsync(signals, 0, 1).value, reply])
    vi.advanceTimersByTime(timeout / 2)
  }

  Atomics.store(signals, 1, 1)
  expect(await reply).toBe('a reply')
})

test('a thread without events is reported as hung', async () => {
  const run = threadOf('').run(1, false)

  vi.advanceTimersByTime(timeout)

  await expect(run).rejects.toThrow(new ThreadDied('it hung, with no event for 0.5 s'))
})
