import { paths } from './etcd-api.ts'

/** One kind of load: a kind of request, the number of connections, and the streams of each. */
export interface Row {
  readonly name: string
  readonly path: string
  readonly body: 'put' | 'range' | 'serializable range'
  readonly connections: number
  readonly streams: number
  /** Open loop: so many requests a second, even if answers are late. Without it each answer starts the next request. */
  readonly rate?: number
  /**
   * The number of different keys, drawn at random, with a `grpc-timeout` that changes every time; our own generator
   * sends them. Without it h2load sends the same request with the same key.
   */
  readonly keys?: number
  /** How our own generator makes the keys: see `GeneratorPlan`. */
  readonly keyBytes?: 8 | 20
  readonly firstKey?: number
  readonly seed?: number
}

export function putRow(connections: number, streams: number): Row {
  return row('put', paths.put, 'put', connections, streams)
}

export function getRow(kind: 'linearizable' | 'serializable', connections: number, streams: number): Row {
  const body = kind === 'linearizable' ? 'range' : 'serializable range'
  return row(`get ${kind}`, paths.range, body, connections, streams)
}

/** Puts at a rate that both servers can sustain, over so many connections that no connection waits for its answers. */
export function equalLoadRow(rate: number): Row {
  const connections = 50
  return { ...putRow(connections, 100), name: `put ${rate} a second`, rate }
}

/** Puts of different keys, encoded as Go's clients encode them. */
export function distinctRow(connections: number, streams: number, keys: number = 100_000): Row {
  return { ...putRow(connections, streams), name: `put distinct c${connections} m${streams}`, keys }
}

function row(kind: string, path: string, body: Row['body'], connections: number, streams: number): Row {
  return { name: `${kind} c${connections} m${streams}`, path, body, connections, streams }
}
