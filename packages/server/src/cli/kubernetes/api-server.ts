import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import * as v from 'valibot'
import { CommandError, messageOf } from '../../base/exit.ts'

const timeoutMs = 5000

// The parts of the responses that are used. Kubernetes omits a field that is zero or an empty map, hence the defaults.
// The ConfigMap's schema is loose, which keeps all other fields, because an update must send the whole object back.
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

/**
 * A minimal client of the Kubernetes API, for use inside a pod. It authenticates with the service account's files in
 * `accountDirectory`. Every failure is an `ApiError`.
 */
export class ApiServer {
  private readonly url: string
  private readonly accountDirectory: string

  constructor(url: string, accountDirectory: string) {
    this.url = url
    this.accountDirectory = accountDirectory
  }

  /** The number of pods that the StatefulSet should have. */
  async replicas(statefulSet: string): Promise<number> {
    const { spec } = await this.send('GET', 'apis/apps/v1', `statefulsets/${statefulSet}/scale`, scaleSchema)
    return spec.replicas
  }

  /** Whether the pod is terminating or gone. */
  async isDeleted(name: string): Promise<boolean> {
    try {
      const { metadata } = await this.send('GET', 'api/v1', `pods/${name}`, podSchema)
      return metadata.deletionTimestamp !== undefined
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return true
      throw error
    }
  }

  async configMap(name: string): Promise<ConfigMapData> {
    const { data } = await this.send('GET', 'api/v1', `configmaps/${name}`, configMapSchema)
    return data
  }

  /**
   * Reads a ConfigMap, passes its entries to `additions`, and writes back the entries that this function returns, on
   * top of the existing ones. Resolves with all entries.
   *
   * The update is atomic. It sends back the `resourceVersion` that was read, so Kubernetes rejects it if another pod
   * has changed the ConfigMap in between.
   */
  async extendConfigMap(name: string, additions: (data: ConfigMapData) => ConfigMapData): Promise<ConfigMapData> {
    const current = await this.send('GET', 'api/v1', `configmaps/${name}`, configMapSchema)
    const added = additions(current.data)
    // Write nothing if all entries already have these values.
    if (Object.entries(added).every(([key, value]) => current.data[key] === value)) return current.data

    const changed = { ...current, data: { ...current.data, ...added } }
    const { data } = await this.send('PUT', 'api/v1', `configmaps/${name}`, configMapSchema, changed)
    return data
  }

  /** Sends one request for a resource in this pod's namespace, and checks the response against `schema`. */
  private async send<Result>(
    method: string,
    apiPath: string,
    resource: string,
    schema: v.GenericSchema<unknown, Result>,
    body?: object,
  ): Promise<Result> {
    // Stays 0 if the request fails before there is a complete response.
    let status = 0
    try {
      // Read the files for every request, because the kubelet replaces the token before it expires.
      const [namespace, token, ca] = await Promise.all([
        this.readAccountFile('namespace'),
        this.readAccountFile('token'),
        this.readAccountFile('ca.crt'),
      ])

      const url = new URL(`${apiPath}/namespaces/${namespace}/${resource}`, this.url)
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
