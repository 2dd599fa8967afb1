import { paths } from './etcd-api.ts'

/** One kind of load: a kind of request, the number of connections, and the streams of each. */
export interface Row {
  readonly name: string
  readonly path: string
  readonly body: 'put' | 'range' | 'serializable range'
  readonly connections: number
  readonly streams: number
  /** Requests per second (open loop). By default, each response starts the next request. */
  readonly rate?: number
  /**
   * Number of distinct keys, which our own generator draws at random and sends with a varying `grpc-timeout`. By
   * default, h2load repeats one request.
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

/** Puts at a rate that both servers can sustain, over enough connections that none waits for responses. */
export function equalLoadRow(rate: number): Row {
  const connections = 50
  return { ...putRow(connections, 100), name: `put ${rate} per second`, rate }
}

/** Puts of different keys, encoded as Go's clients encode them. */
export function distinctRow(connections: number, streams: number, keys: number = 100_000): Row {
  return { ...putRow(connections, streams), name: `put distinct c${connections} m${streams}`, keys }
}

function row(kind: string, path: string, body: Row['body'], connections: number, streams: number): Row {
  return { name: `${kind} c${connections} m${streams}`, path, body, connections, streams }
}
