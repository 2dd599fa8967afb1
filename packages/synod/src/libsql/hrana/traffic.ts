import { Downloads } from './downloads.ts'
import type { UrlHost } from './host.ts'
import type { Quota } from './quota.ts'
import { Uploads } from './uploads.ts'

/** How often `review` should be called. */
export const reviewMs = 250

/** The HTTP requests of the callers with one kind of token. */
export class Traffic {
  readonly quota: Quota
  readonly uploads: Uploads
  readonly downloads: Downloads
  runningRequests = 0

  constructor(quota: Quota, host: UrlHost) {
    this.quota = quota
    this.uploads = new Uploads(quota.limits)
    this.downloads = new Downloads(quota.limits, host)
  }

  /** Time is counted in calls, so that a pause of this process does not make its clients look stalled. */
  review(periodMs: number): void {
    this.uploads.review(periodMs)

    // A request's body counts as an upload until its response has been read.
    const isMemoryAwaited = this.quota.total('waiting') > 0 || this.uploads.waiting > 0
    this.downloads.review(periodMs, isMemoryAwaited)
  }
}
