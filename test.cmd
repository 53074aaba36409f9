@echo off
rem test.sh for Windows: builds, and runs the quick tier or the sweeps. Tests that need Linux are skipped.
rem
rem   .\test.cmd [--sweeps] [--resume, --failed or NAME...]
setlocal
cd /d "%~dp0"
set DOTNET_NOLOGO=1
set DOTNET_CLI_TELEMETRY_OPTOUT=1
rem A program's launcher does not look for .NET in PATH.
if not defined DOTNET_ROOT for %%i in (dotnet.exe) do set "DOTNET_ROOT=%%~dp$PATH:i"
if "%~1"=="--long" (
  echo test.cmd: the long tier needs Linux 1>&2
  exit /b 1
)
call dotnet build KvStore.sln -c Release -v m --nologo
if errorlevel 1 exit /b 1
tests\Kv.Runner\bin\Release\net10.0\Kv.Runner.exe %*
exit /b %errorlevel%
