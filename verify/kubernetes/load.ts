import assert from 'node:assert/strict'
import { Agent, request, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from './site.ts'

const writerCount = 4
const pauseMs = 100
/** Longer than a call's timeout, after which a pod that still runs responds with an error. */
const requestTimeoutMs = 45_000

/** The requests that were not acknowledged. */
export interface Failures {
  /** The error responses. They come from pods that are running. */
  readonly errors: string[]
  /** The requests that got no response, as when their pod is killed. */
  readonly disconnects: string[]
}

/** The request that writes one note. */
export interface Write {
  readonly method: string
  readonly url: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string
  readonly isAcknowledgedBy: (status: number | undefined, body: string) => boolean
}

/** Writes new notes through the Service. Half of the writers keep their connections alive. It never repeats a request. */
export class Load {
  /** The IDs of the notes whose writes were acknowledged. */
  readonly acknowledged: string[] = []
  private readonly writeOf: (id: string) => Write
  private attempts = 0

  constructor(writeOf: (id: string) => Write) {
    this.writeOf = writeOf
  }

  /** Writes before, during and after `operation`. */
  async during(operation: () => Promise<unknown>): Promise<Failures> {
    const failures: Failures = { errors: [], disconnects: [] }
    const stop = new AbortController()
    const writers = Array.from({ length: writerCount }, async (_, index) => {
      const agent = new Agent({ keepAlive: index % 2 === 0 })
      for (; !stop.signal.aborted; await sleep(pauseMs)) await this.write(agent, failures)
      agent.destroy()
    })

    try {
      await this.moreAcknowledged()
      await operation()
      await this.moreAcknowledged()
    } finally {
      stop.abort()
      await Promise.all(writers)
    }
    return failures
  }

  private async moreAcknowledged(): Promise<void> {
    const goal = this.acknowledged.length + 2 * writerCount
    await eventually(() => assert.ok(this.acknowledged.length >= goal, 'writes have stopped'))
  }

  private async write(agent: Agent, { errors, disconnects }: Failures): Promise<void> {
    const id = `note-${this.attempts++}`
    const { method, url, headers, body: requestBody, isAcknowledgedBy } = this.writeOf(id)
    const options = { method, headers, agent, signal: AbortSignal.timeout(requestTimeoutMs) }

    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(url, options, resolve).on('error', reject).end(requestBody)
      })
      const body = await text(response)

      if (isAcknowledgedBy(response.statusCode, body)) this.acknowledged.push(id)
      else errors.push(`${id}: ${response.statusCode} ${body}`)
    } catch (error) {
      disconnects.push(`${id}: ${String(error)}`)
    }
  }
}
