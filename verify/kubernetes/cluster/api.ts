import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { ControlPlane } from '../control-plane.ts'
import type { ApiObject, Objects } from './objects.ts'

const resources = ['pods', 'services', 'nodes', 'persistentvolumeclaims', 'secrets', 'configmaps'] as const

/** Kubernetes's core API, with a copy of its objects that watches keep up to date. */
export class Api {
  private readonly plane: ControlPlane
  private readonly copies = new Map<keyof Objects, Map<string, ApiObject>>()

  constructor(plane: ControlPlane) {
    this.plane = plane
    for (const resource of resources) void this.watch(resource)
  }

  all<Resource extends keyof Objects>(resource: Resource, namespace?: string): Objects[Resource][] {
    const all = [...(this.copies.get(resource)?.values() ?? [])] as Objects[Resource][]
    return all.filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace)
  }

  find<Resource extends keyof Objects>(
    resource: Resource,
    namespace: string | undefined,
    name: string,
  ): Objects[Resource] | undefined {
    return this.all(resource, namespace).find(({ metadata }) => metadata.name === name)
  }

  /** Returns undefined if the object has been deleted or replaced meanwhile. */
  async change(method: 'POST' | 'PATCH' | 'DELETE', path: string, body: object): Promise<unknown> {
    const response = await this.send(method, path, JSON.stringify(body))
    const status = response.statusCode ?? 0
    const content = await text(response)

    if (status < 300) return JSON.parse(content)
    if (status === 404 || status === 409 || /metadata\.uid|NamespaceTerminating/.test(content)) return undefined
    throw new Error(`${method} ${path} failed: ${content}`)
  }

  private async watch(resource: keyof Objects): Promise<void> {
    const copy = new Map<string, ApiObject>()
    this.copies.set(resource, copy)

    const input = await this.send('GET', `${resource}?watch=true&resourceVersion=0&timeoutSeconds=86400`, '')
    for await (const line of createInterface({ input })) {
      const { type, object } = JSON.parse(line) as { type: string; object: ApiObject }
      if (type === 'DELETED') copy.delete(object.metadata.uid)
      else copy.set(object.metadata.uid, object)
    }
    throw new Error(`the API server has ended the watch of ${resource}`)
  }

  private async send(method: string, path: string, body: string): Promise<IncomingMessage> {
    const { url, token, authority } = this.plane
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(body),
    }
    return new Promise((resolve, reject) => {
      request(`${url}/api/v1/${path}`, { method, headers, ca: authority.pem }, resolve).on('error', reject).end(body)
    })
  }
}
