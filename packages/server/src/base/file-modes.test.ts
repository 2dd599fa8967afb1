import { expect, onTestFinished, test, vi } from 'vitest'
import { isOpenToAll, isOpenToOthers } from './file-modes.ts'

test('the file mode determines who has access', () => {
  const ownerOnly = { mode: 0o600 }
  const withGroup = { mode: 0o640 }
  const withAllUsers = { mode: 0o666 }
  const files = [ownerOnly, withGroup, withAllUsers]

  expect(files.map(isOpenToOthers)).toEqual([false, true, true])
  expect(files.map(isOpenToAll)).toEqual([false, false, true])
})

test('on Windows, where every writable file has mode 0666, none is reported as open', () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  onTestFinished(() => platform.mockRestore())

  expect(isOpenToOthers({ mode: 0o666 })).toBe(false)
  expect(isOpenToAll({ mode: 0o666 })).toBe(false)
})
