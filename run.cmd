@echo off
rem run.sh for Windows: builds what the tour needs, and runs the tour on a cluster of three store processes.
setlocal
cd /d "%~dp0"
set DOTNET_NOLOGO=1
set DOTNET_CLI_TELEMETRY_OPTOUT=1
rem A program's launcher does not look for .NET in PATH.
if not defined DOTNET_ROOT for %%i in (dotnet.exe) do set "DOTNET_ROOT=%%~dp$PATH:i"
call dotnet build eng\run.slnf -c Release -v m --nologo
if errorlevel 1 exit /b 1
set DOTNET_TieredPGO=0
set DOTNET_TC_CallCountThreshold=1000
set "KVSERVER_PATH=%CD%\src\Kv.Server\bin\Release\net10.0\kvserver.exe"
samples\Kv.Tour\bin\Release\net10.0\Kv.Tour.exe %*
exit /b %errorlevel%
