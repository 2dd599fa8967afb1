// The web console's client. It talks only to the member that served the page, which reports the cluster as it sees it.

import type { Base64 } from './bytes.ts'
import type { Cluster } from './cluster.ts'

/** A key with its value, as in etcd's JSON API. There, numbers are strings, and zero or empty fields are left out. */
export interface KeyValue {
  readonly key: Base64
  readonly value?: Base64
  readonly mod_revision: string
  readonly create_revision: string
  readonly version: string
  readonly lease?: string
}

export interface RangeRequest {
  readonly key: Base64
  /** The first key after the range, or `\0` for no upper bound. Default: only `key` is read. */
  readonly range_end?: Base64
  readonly limit?: number
  readonly keys_only?: boolean
  readonly revision?: number | string
}

export interface RangeResponse {
  readonly kvs?: readonly KeyValue[]
  readonly more?: boolean
  readonly count?: string
}

export interface TxnResponse {
  readonly header: { readonly revision: string }
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_range?: RangeResponse }[]
}

/** The member refused the request, or did not respond. */
export class Failed extends Error {
  override readonly name = 'Failed'
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  /** True if the outcome is unknown, so that a write may have been applied. */
  readonly isUnknown: boolean

  constructor(message: string, status: number, isUnknown: boolean) {
    super(message)
    this.status = status
    this.isUnknown = isUnknown
  }

  /** Whether the user lacks the permission for the request. */
  get isForbidden(): boolean {
    return this.status === 403
  }
}

/** Longer than a member takes for any response. */
const timeoutMs = 12_000
/** The state of the cluster needs no quorum, so a member that takes this long is in trouble. */
const clusterTimeoutMs = 5000

/** The page's requests to its member, on behalf of the user who has logged in. */
export class Api {
  /** The token from the last login. It is stored nowhere else, so a user who reloads the page must log in again. */
  private token: string | undefined
  /** The member has reported that it cannot serve linearizable reads, so reads ask for its local copy. */
  private readsLocally = false

  async cluster(): Promise<Cluster> {
    return this.ask('cluster', {}, AbortSignal.timeout(clusterTimeoutMs))
  }

  async range(request: RangeRequest, signal?: AbortSignal): Promise<RangeResponse> {
    return this.ask('kv/range', { ...request, serializable: this.readsLocally }, signal)
  }

  async txn(request: object): Promise<TxnResponse> {
    return this.ask('kv/txn', request)
  }

  /** The seconds that a lease has left, or -1 if it has expired. */
  async timeLeft(lease: string): Promise<number> {
    const { TTL = '0' } = await this.ask<{ TTL?: string }>('lease/timetolive', { ID: lease })
    return Number(TTL)
  }

  async logIn(name: string, password: string): Promise<void> {
    // A member without a quorum can check the password only against its local copy, and the login request must ask for
    // that. So first request the cluster's state. Before the login, that request is refused with 401, but even the
    // refusal sets `readsLocally`.
    await this.cluster().catch((error: unknown) => {
      if (!(error instanceof Failed && error.status === 401)) throw error
    })

    const { token } = await this.ask<{ token: string }>('auth/authenticate', { name, password })
    this.token = token
  }

  logOut(): void {
    this.token = undefined
  }

  /** Posts a request to `api/ROUTE`, and returns the parsed response. Throws `Failed`. */
  async ask<Answer>(route: string, request: object, cancel?: AbortSignal): Promise<Answer> {
    const headers: Record<string, string> = {}
    if (this.token !== undefined) headers['authorization'] = this.token
    // A write always needs a quorum. Any other request may use the local copy.
    if (this.readsLocally && route !== 'kv/txn') headers['grpc-metadata-synod-serializable'] = 'true'

    const timeout = AbortSignal.timeout(timeoutMs)
    const signal = AbortSignal.any(cancel === undefined ? [timeout] : [timeout, cancel])

    let response: Response
    let text: string
    try {
      response = await fetch(`api/${route}`, { method: 'POST', headers, body: JSON.stringify(request), signal })
      text = await response.text()
    } catch {
      const noStatus = 0
      throw new Failed('the member does not respond', noStatus, /* isUnknown */ true)
    }

    const isJson = response.headers.get('content-type')?.includes('json') === true
    const body = (isJson ? JSON.parse(text) : { message: text.trim() }) as { message?: string; readsLocally?: boolean }
    // A response that says whether the member can serve linearizable reads, even an error, applies to later requests.
    this.readsLocally = body.readsLocally ?? this.readsLocally
    if (response.ok) return body as Answer

    // Remove etcd's prefixes from the message, as in `etcdserver: mvcc: …`.
    const message = (body.message ?? response.statusText).replace(/^(etcdserver|auth): (mvcc: )?/, '')

    // The member marks an unknown outcome with a header. A server error that is not JSON comes from a proxy instead,
    // which cannot know whether the member has applied the request.
    const isProxyError = !isJson && response.status >= 500
    const isUnknown = response.headers.get('synod-outcome') === 'unknown' || isProxyError
    throw new Failed(message, response.status, isUnknown)
  }
}
