import { expect, onTestFinished, test, vi } from 'vitest'
import { ThreadDied } from '../../simulation/task-thread.ts'
import { Thread } from './thread.ts'

// Goal: a slow worker thread of `synod simulate` is waited for, and a hung one is not. A thread shows that it still
// simulates events by a heartbeat: it increments `beats`, a shared counter. Method: programs that do or do not
// increment it, and a fake clock.

const timeout = 500
const seed = 1
const withTimeline = false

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
  // The indexes in `signals` of two flags that control the thread. It resets the first flag after each heartbeat.
  const wantsBeat = 0
  const wantsReply = 1
  const signals = new Int32Array(new SharedArrayBuffer(8))
  const thread = threadOf(
    `while (Atomics.load(signals, ${wantsReply}) === 0) {
       if (Atomics.load(signals, ${wantsBeat}) === 0) continue
       Atomics.add(beats, 0, 1)
       Atomics.store(signals, ${wantsBeat}, 0)
       Atomics.notify(signals, ${wantsBeat})
     }
     parentPort.postMessage({ type: 'ran', result: 'a reply' })
     parentPort.close()`,
    signals,
  )

  const reply = thread.run(seed, withTimeline)
  // Let three timeouts pass, with a heartbeat in each half of one.
  for (let waited = 0; waited < 3 * timeout; waited += timeout / 2) {
    Atomics.store(signals, wantsBeat, 1)
    const beatIsDone = Atomics.waitAsync(signals, wantsBeat, 1).value
    // A thread that was terminated too early would never reset the flag. `reply` then rejects, and ends the wait.
    await Promise.race([beatIsDone, reply])
    vi.advanceTimersByTime(timeout / 2)
  }

  Atomics.store(signals, wantsReply, 1)
  expect(await reply).toBe('a reply')
})

test('a thread without events is reported as hung', async () => {
  const hasStarted = 0
  const signals = new Int32Array(new SharedArrayBuffer(8))
  const beatOnce = `Atomics.add(beats, 0, 1)
    Atomics.store(signals, ${hasStarted}, 1)
    Atomics.notify(signals, ${hasStarted})`
  const run = threadOf(beatOnce, signals).run(seed, withTimeline)
  await Atomics.waitAsync(signals, hasStarted, 0).value

  // The first check notices the beat, and the timeout counts from then.
  vi.advanceTimersToNextTimer()
  vi.advanceTimersByTime(timeout)

  await expect(run).rejects.toThrow(new ThreadDied('it hung, with no event for 0.5 s'))
})

test('a thread may take longer than the timeout to start', async () => {
  const reply = threadOf(`parentPort.postMessage({ type: 'ran', result: 'a reply' })`).run(seed, withTimeline)

  vi.advanceTimersByTime(3 * timeout)

  expect(await reply).toBe('a reply')
})
