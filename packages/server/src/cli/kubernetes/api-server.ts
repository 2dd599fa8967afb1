import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import * as v from 'valibot'
import { CommandError, messageOf } from '../../base/exit.ts'

const timeoutMs = 5000

// The parts of the responses that are used. Kubernetes omits a zero and an empty map, hence the defaults.
const scaleSchema = v.object({ spec: v.object({ replicas: v.optional(v.number(), 0) }) })
const configMapSchema = v.looseObject({ data: v.optional(v.record(v.string(), v.string()), {}) })
const podSchema = v.object({ metadata: v.object({ deletionTimestamp: v.optional(v.string()) }) })

export type ConfigMapData = Readonly<Record<string, string>>

export class ApiError extends CommandError {
  /** The HTTP status, or 0 without a response. */
  readonly status: number

  constructor(message: string, status: number) {
    super(message)
    this.status = status
  }
}

/** The Kubernetes API, as a pod's service account sees it. Every failure is an `ApiError`. */
export class ApiServer {
  private readonly url: string
  private readonly accountDirectory: string

  constructor(url: string, accountDirectory: string) {
    this.url = url
    this.accountDirectory = accountDirectory
  }

  /** The number of pods that the StatefulSet should have. */
  async replicas(statefulSet: string): Promise<number> {
    const { spec } = await this.call('GET', 'apis/apps/v1', `statefulsets/${statefulSet}/scale`, scaleSchema)
    return spec.replicas
  }

  /** Whether the pod is terminating or gone. */
  async isDeleted(name: string): Promise<boolean> {
    try {
      const { metadata } = await this.call('GET', 'api/v1', `pods/${name}`, podSchema)
      return metadata.deletionTimestamp !== undefined
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return true
      throw error
    }
  }

  async configMap(name: string): Promise<ConfigMapData> {
    const { data } = await this.call('GET', 'api/v1', `configmaps/${name}`, configMapSchema)
    return data
  }

  /**
   * Sets the entries that `additions` returns, and resolves with all entries. The update is atomic: it fails if another
   * pod has changed the ConfigMap in between, because the request repeats the resource version that was read.
   */
  async extendConfigMap(name: string, additions: (data: ConfigMapData) => ConfigMapData): Promise<ConfigMapData> {
    const current = await this.call('GET', 'api/v1', `configmaps/${name}`, configMapSchema)
    const added = additions(current.data)
    // Write nothing if all entries already have these values.
    if (Object.entries(added).every(([key, value]) => current.data[key] === value)) return current.data

    const changed = { ...current, data: { ...current.data, ...added } }
    const { data } = await this.call('PUT', 'api/v1', `configmaps/${name}`, configMapSchema, changed)
    return data
  }

  /** Sends one request for a resource in this pod's namespace, and checks the response against `schema`. */
  private async call<Result>(
    method: string,
    group: string,
    resource: string,
    schema: v.GenericSchema<unknown, Result>,
    body?: object,
  ): Promise<Result> {
    let status = 0
    try {
      // Read the files for every request, because the kubelet replaces the token before it expires.
      const [namespace, token, ca] = await Promise.all([
        this.readAccountFile('namespace'),
        this.readAccountFile('token'),
        this.readAccountFile('ca.crt'),
      ])

      const url = new URL(`${group}/namespaces/${namespace}/${resource}`, this.url)
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(url, { method, headers, ca, agent: false, signal: AbortSignal.timeout(timeoutMs) }, resolve)
          .on('error', reject)
          .end(body === undefined ? undefined : JSON.stringify(body))
      })

      const content = await text(response)
      status = response.statusCode ?? 0
      if (status !== 200) throw new Error(`status ${status}: ${content.trim()}`)
      return v.parse(schema, JSON.parse(content))
    } catch (error) {
      throw new ApiError(`Kubernetes API request ${method} ${resource} failed: ${messageOf(error)}`, status)
    }
  }

  private async readAccountFile(name: string): Promise<string> {
    const content = await readFile(join(this.accountDirectory, name), 'utf8')
    return content.trim()
  }
}
