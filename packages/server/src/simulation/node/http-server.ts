import http from 'node:http'
import type { Process } from '../os/process.ts'
import { hiddenField } from './hidden-field.ts'
import { freeParsersAtExit } from './http-parsers.ts'
import { redirectMethod } from './redirect.ts'

/** Node.js's native list of the parsers of a server's connections. */
type Connections = Record<'all' | 'idle', () => { readonly socket: unknown }[]>

/** `http.Server` runs Node.js's own code on simulated sockets, apart from what depends on the real clock or heap. */
export function redirectHttpServer(): void {
  redirectMethod(http.Server.prototype, 'emit', ({ process, self, original }, event: string, ...values: object[]) => {
    if (event === 'connection' && values[0] !== undefined) freeParsersAtExit(process, values[0])

    try {
      return original(event, ...values)
    } finally {
      if (event === 'listening') makeDeterministic(process, self)
    }
  })

  // Node.js caches the Date header, and refreshes it with a real timer. So let it build the headers without a date, and
  // then add the simulated one.
  redirectMethod(http.OutgoingMessage.prototype, '_storeHeader', ({ self, original }, ...values) => {
    const { sendDate } = self
    self.sendDate = false
    original(...values)
    self.sendDate = sendDate

    const header = Reflect.get(self, '_header') as string
    if (!sendDate || /^date:/im.test(header)) return

    const withoutBlankLine = header.slice(0, -2)
    Reflect.set(self, '_header', `${withoutBlankLine}Date: ${new Date().toUTCString()}\r\n\r\n`)
  })
}

/** Makes a server that has begun to listen independent of the real clock and of memory addresses. */
function makeDeterministic(process: Process, server: http.Server): void {
  // This timer would enforce `headersTimeout` and `requestTimeout` by the real clock.
  clearInterval(hiddenField(server, 'http.server.connectionsCheckingInterval') as NodeJS.Timeout)

  const connections = hiddenField(server, 'http.server.connections') as Connections
  const native = Object.getPrototypeOf(connections) as Connections
  // The native list is sorted by memory address, and `close` destroys the sockets in that order.
  for (const name of ['all', 'idle'] as const) {
    connections[name] = () => {
      const parsers = native[name].call(connections)
      if (!process.isAlive) return parsers

      // The process's handles are in the order in which they were opened.
      const bySocket = new Map(parsers.map((parser) => [parser.socket, parser]))
      return [...process.handles].flatMap((handle) => bySocket.get(handle) ?? [])
    }
  }
}
