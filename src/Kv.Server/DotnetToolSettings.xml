<DotNetCliTool Version="2">
  <Commands>
    <Command Name="kvserver" EntryPoint="kvserver" Runner="executable" />
  </Commands>
</DotNetCliTool>
