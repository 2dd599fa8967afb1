import { setTimeout as sleep } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { Endpoint } from '../endpoint.ts'
import { paths, putRequest } from '../etcd-api.ts'

// A thread that sends 100 puts per second, so that receiving large responses does not add to their latency. It gets a
// duration in milliseconds, and returns the latencies.

const putEveryMs = 10
const endpoint = new Endpoint(Number(workerData))
const request = putRequest('beat', 'x')

async function timedPut(): Promise<number> {
  const sentAt = performance.now()
  await endpoint.call(paths.put, request, 60_000)
  return performance.now() - sentAt
}

async function measure(ms: number): Promise<void> {
  const latencies: Promise<number>[] = []
  const timer = setInterval(() => void latencies.push(timedPut()), putEveryMs)
  await sleep(ms)
  clearInterval(timer)
  parentPort?.postMessage(await Promise.all(latencies), [])
}

await timedPut()
parentPort?.on('message', (ms: number) => void measure(ms))
parentPort?.postMessage('ready', [])
