import { expect, test, vi } from 'vitest'
import { serverStopSignals } from './stop-signals.ts'

// `serverStopSignals` returns the signals at which a server stops gracefully. By default SIGHUP ends a process, so a
// server that must survive it also needs a listener. The spy on `process.on` keeps that out of the test's own process.

test('without a terminal, SIGHUP neither stops a server nor ends its process', () => {
  using listen = vi.spyOn(process, 'on').mockReturnValue(process)

  const signals = serverStopSignals({ hasTerminal: false })

  expect(signals).toEqual(['SIGINT', 'SIGTERM'])
  expect(listen).toHaveBeenCalledWith('SIGHUP', expect.any(Function))
})

test('with a terminal, SIGHUP stops a server unless it has something to reload', () => {
  using listen = vi.spyOn(process, 'on').mockReturnValue(process)

  expect(serverStopSignals({ hasTerminal: true })).toContain('SIGHUP')
  expect(listen).not.toHaveBeenCalled()
  expect(serverStopSignals({ hasTerminal: true, reloading: true })).not.toContain('SIGHUP')
})
