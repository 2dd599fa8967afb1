import type { Listed, SegmentName } from '../layout.ts'
import type { Segment } from '../objects.ts'
import { readSegment } from '../reading.ts'
import type { ArchiveStore } from '../stores/store.ts'

/** Most segments are small, so a restore that read one at a time would mostly wait for round trips. */
const requestsMax = 16
/** No further segment is requested while this many bytes are. */
const bytesMax = 8 * 2 ** 20

interface Request {
  readonly name: Listed<SegmentName>
  readonly segment: Promise<Segment>
}

/** Reads segments in order, and requests a few ahead. A failure is thrown only when its segment is next. */
export async function* readAhead(
  store: ArchiveStore,
  names: readonly Listed<SegmentName>[],
  callerSignal: AbortSignal | undefined,
): AsyncGenerator<readonly [Listed<SegmentName>, Segment]> {
  const ending = new AbortController()
  const signal = callerSignal === undefined ? ending.signal : AbortSignal.any([callerSignal, ending.signal])
  const requests: Request[] = []
  let requestedBytes = 0

  const request = (name: Listed<SegmentName>): void => {
    const segment = readSegment(store, name.key, { signal })
    // Without a handler, an early failure would end the process before it is awaited.
    void Promise.allSettled([segment])
    requests.push({ name, segment })
    requestedBytes += name.size
  }

  try {
    for (let next = 0; ;) {
      for (let name = names[next]; name !== undefined; name = names[++next]) {
        if (requests.length >= requestsMax || requestedBytes >= bytesMax) break
        request(name)
      }

      const first = requests.shift()
      if (first === undefined) return
      yield [first.name, await first.segment]
      requestedBytes -= first.name.size
    }
  } finally {
    ending.abort()
  }
}
